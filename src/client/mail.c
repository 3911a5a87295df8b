/* SPDX-License-Identifier: Apache-2.0 */
/* Sends mail. It does not use the loop like other requests, because libcurl blocks while it waits for the
 * server's answer to the end of a message. */
#include <stdio.h>
#include <string.h>

#include "private.h"

static bool is_this_machine(const char *url)
{
    CURLU *parsed = curl_url();
    char *host = NULL;
    bool local =
        parsed && !curl_url_set(parsed, CURLUPART_URL, url, 0) &&
        !curl_url_get(parsed, CURLUPART_HOST, &host, 0) &&
        (strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 || strcmp(host, "[::1]") == 0);
    curl_free(host);
    curl_url_cleanup(parsed);
    return local;
}

enum err client_mail_send(const struct client_mail *m, struct why *why)
{
    if (m->plain && (m->user || m->password || strchr(m->url, '@')))
        return fail(why, ERR_BAD_REQUEST, "refusing to send a password to a mail server without TLS");
    char error[CURL_ERROR_SIZE] = "";
    CURL *easy = curl_easy_init();
    struct curl_slist *to = curl_slist_append(NULL, m->to);
    FILE *message = fmemopen((void *)(uintptr_t)m->message, strlen(m->message), "r");
    check(easy && to && message);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT, 10L);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
    curl_easy_setopt(easy, CURLOPT_URL, m->url);
    curl_easy_setopt(easy, CURLOPT_USE_SSL,
                     (long)(m->plain || is_this_machine(m->url) ? CURLUSESSL_NONE : CURLUSESSL_ALL));
    authorities_set(easy, NULL);
    curl_easy_setopt(easy, CURLOPT_USERNAME, m->user);
    curl_easy_setopt(easy, CURLOPT_PASSWORD, m->password);
    curl_easy_setopt(easy, CURLOPT_MAIL_FROM, m->from);
    curl_easy_setopt(easy, CURLOPT_MAIL_RCPT, to);
    curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(easy, CURLOPT_READDATA, message);
    CURLcode code = curl_easy_perform(easy);
    curl_easy_cleanup(easy);
    curl_slist_free_all(to);
    fclose(message);
    return code ? fail(why, ERR_UPSTREAM, "%.200s", *error ? error : curl_easy_strerror(code)) : OK;
}
