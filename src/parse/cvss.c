/* SPDX-License-Identifier: Apache-2.0 */
/* The formulas of CVSS 3.1 (section 7 of its specification) and of CVSS 4.0 (section 8). */
#include "pantera/parse/cvss.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

struct cvss_vector {
    const char *text;
    bool is_malformed;
};

enum { REQUIRED = -1 };

/* The position of a metric's value in `values`, which begin with the most severe one. */
static int metric_level(struct cvss_vector *v, const char *name, const char *values, int undefined)
{
    char label[8];
    int length = snprintf(label, sizeof label, "/%s:", name);
    const char *at = strstr(v->text, label), *value = at ? at + length : "X";
    bool is_single = strcspn(value, "/") == 1 && !strstr(value, label);
    const char *found = strchr(values, *value);

    if (is_single && found)
        return (int)(found - values);
    if (is_single && *value == 'X' && undefined != REQUIRED)
        return undefined;
    v->is_malformed = true;
    return 0;
}

/* --- version 3 --- */

static double impact_3(struct cvss_vector *v, bool scope_changes)
{
    static const double spared[] = { 1 - 0.56, 1 - 0.22, 1 };
    double base = 1 - spared[metric_level(v, "C", "HLN", REQUIRED)] *
                          spared[metric_level(v, "I", "HLN", REQUIRED)] *
                          spared[metric_level(v, "A", "HLN", REQUIRED)];
    double power = 1;

    if (!scope_changes)
        return 6.42 * base;
    for (int i = 0; i < 15; i++)
        power *= base - 0.02;
    return 7.52 * (base - 0.029) - 3.25 * power;
}

static int score_3(struct cvss_vector *v)
{
    static const double attack[] = { 0.85, 0.62, 0.55, 0.2 }, complexity[] = { 0.77, 0.44 };
    static const double privileges[2][3] = { { 0.85, 0.62, 0.27 }, { 0.85, 0.68, 0.5 } };
    static const double interaction[] = { 0.85, 0.62 };
    bool scope_changes = metric_level(v, "S", "CU", REQUIRED) == 0;
    double impact = impact_3(v, scope_changes);
    double exploitability = 8.22 * attack[metric_level(v, "AV", "NALP", REQUIRED)] *
                            complexity[metric_level(v, "AC", "LH", REQUIRED)] *
                            privileges[scope_changes][metric_level(v, "PR", "NLH", REQUIRED)] *
                            interaction[metric_level(v, "UI", "NR", REQUIRED)];

    if (impact <= 0)
        return 0;
    double score = (impact + exploitability) * (scope_changes ? 1.08 : 1);
    return score >= 10 ? 100
                       : ((int)(score * 100000) + 9999) / 10000; /* rounds up, but not an error of 1e-16 */
}

/* --- version 4 --- */

/* The groups of metrics: EQ1, EQ2, EQ3 together with EQ6, EQ4 and EQ5. */
enum { ACCESS, COMPLEXITY, IMPACT, SUBSEQUENT, THREAT, GROUPS };
/* The classes of IMPACT, by their levels of EQ3 and EQ6. */
enum { IMPACT_00, IMPACT_01, IMPACT_10, IMPACT_11, IMPACT_21 };

/* CVSS 4.0 puts each group of metrics into a class. These classes select a score from macro_scores. */
struct macro_vector {
    int classes[GROUPS];
    int steps[GROUPS]; /* the sum of the levels of the group's metrics */
};

static const struct {
    int count;
    int top[5];   /* the steps of the most severe vectors in each class */
    int depth[5]; /* of each class */
} groups[GROUPS] = {
    [ACCESS] = { 3, { 0, 1, 3 }, { 1, 4, 5 } },
    [COMPLEXITY] = { 2, { 0, 1 }, { 1, 2 } },
    [IMPACT] = { 5, { 0, 3, 1, 3, 3 }, { 7, 6, 8, 8, 10 } },
    [SUBSEQUENT] = { 3, { 1, 3, 6 }, { 6, 5, 4 } },
    [THREAT] = { 3, { 0, 1, 2 }, { 1, 1, 1 } },
};

/* The standard's scores of the 270 macro vectors, in the order of their classes. */
/* clang-format off */
static const unsigned char macro_scores[270] = {
    100,  98,  95, 100,  93,  91,  93,  89,  81, /* 000..0 */
     99,  95,  92,  96,  87,  81,  90,  80,  68, /* 000..1 */
     98,  95,  90,  93,  89,  81,  88,  78,  69, /* 001..0 */
     95,  92,  84,  92,  81,  65,  80,  70,  48, /* 001..1 */
     92,  82,  72,  79,  69,  50,  69,  55,  27, /* 002..1 */
     99,  95,  92,  95,  90,  84,  92,  82,  72, /* 010..0 */
     97,  92,  85,  91,  83,  71,  81,  71,  53, /* 010..1 */
     95,  92,  85,  92,  80,  70,  84,  71,  50, /* 011..0 */
     93,  85,  73,  82,  72,  59,  70,  52,  30, /* 011..1 */
     86,  75,  52,  71,  52,  29,  63,  29,  17, /* 012..1 */
     98,  94,  91,  94,  86,  77,  87,  74,  63, /* 100..0 */
     95,  87,  81,  89,  74,  64,  75,  63,  49, /* 100..1 */
     94,  88,  76,  86,  74,  59,  72,  57,  52, /* 101..0 */
     89,  77,  67,  76,  58,  50,  57,  52,  25, /* 101..1 */
     83,  70,  54,  65,  58,  26,  53,  21,  13, /* 102..1 */
     95,  88,  76,  90,  75,  61,  77,  68,  52, /* 110..0 */
     90,  76,  70,  77,  62,  53,  66,  59,  30, /* 110..1 */
     89,  76,  62,  74,  57,  47,  61,  57,  24, /* 111..0 */
     78,  67,  58,  59,  57,  23,  52,  29,  16, /* 111..1 */
     71,  59,  30,  58,  26,  15,  23,  13,   6, /* 112..1 */
     93,  86,  75,  86,  74,  56,  70,  52,  40, /* 200..0 */
     87,  72,  58,  74,  61,  34,  54,  40,  22, /* 200..1 */
     85,  74,  62,  72,  55,  46,  53,  34,  19, /* 201..0 */
     75,  55,  51,  57,  41,  19,  36,  19,   8, /* 201..1 */
     64,  51,  20,  47,  21,  11,  24,   9,   4, /* 202..1 */
     88,  73,  60,  73,  59,  41,  54,  45,  20, /* 210..0 */
     75,  53,  50,  55,  40,  20,  43,  22,  11, /* 210..1 */
     75,  58,  40,  61,  48,  20,  46,  17,   8, /* 211..0 */
     55,  45,  21,  51,  18,   9,  18,   7,   2, /* 211..1 */
     53,  24,  14,  24,  12,   5,  10,   3,   1, /* 212..1 */
};
/* clang-format on */

/* The score of the macro vector in which `group` is `lower` classes less severe. */
static int macro_score(const struct macro_vector *m, int group, int lower)
{
    int index = 0;

    for (int i = 0; i < GROUPS; i++)
        index = index * groups[i].count + m->classes[i] + (i == group ? lower : 0);
    return macro_scores[index];
}

static int next_lower_score(const struct macro_vector *m, int group)
{
    int next = macro_score(m, group, 1);

    if (group != IMPACT || m->classes[IMPACT] > IMPACT_01)
        return next;
    int by_eq3 = macro_score(m, IMPACT, IMPACT_10 - IMPACT_00);
    return m->classes[IMPACT] == IMPACT_00 && next > by_eq3 ? next : by_eq3;
}

/* The modified metric, such as MAV, replaces its base metric. */
static int effective_level(struct cvss_vector *v, const char *modified, const char *values)
{
    return metric_level(v, modified, values, metric_level(v, modified + 1, values, REQUIRED));
}

static void access_classify(struct cvss_vector *v, struct macro_vector *m)
{
    enum { PHYSICAL = 3 };
    int attack = effective_level(v, "MAV", "NALP"), privileges = effective_level(v, "MPR", "NLH");
    int interaction = effective_level(v, "MUI", "NPA");

    m->steps[ACCESS] = attack + privileges + interaction;
    m->classes[ACCESS] = m->steps[ACCESS] > 0;
    if (attack == PHYSICAL || (attack && privileges && interaction))
        m->classes[ACCESS] = 2;
    m->steps[COMPLEXITY] = effective_level(v, "MAC", "LH") + effective_level(v, "MAT", "NP");
    m->classes[COMPLEXITY] = m->steps[COMPLEXITY] > 0;
    m->steps[THREAT] = m->classes[THREAT] = metric_level(v, "E", "APU", 0);
}

/* False: the vulnerable system suffers no impact. */
static bool impact_classify(struct cvss_vector *v, struct macro_vector *m)
{
    enum { HIGH, LOW, NONE };
    int c = effective_level(v, "MVC", "HLN"), i = effective_level(v, "MVI", "HLN"),
        a = effective_level(v, "MVA", "HLN");
    int cr = metric_level(v, "CR", "HML", HIGH), ir = metric_level(v, "IR", "HML", HIGH),
        ar = metric_level(v, "AR", "HML", HIGH);
    bool is_required = (c == HIGH && cr == HIGH) || (i == HIGH && ir == HIGH) || (a == HIGH && ar == HIGH);

    m->steps[IMPACT] = c + i + a + cr + ir + ar;
    if (c == HIGH && i == HIGH)
        m->classes[IMPACT] = is_required ? IMPACT_00 : IMPACT_01;
    else if (c == HIGH || i == HIGH || a == HIGH)
        m->classes[IMPACT] = is_required ? IMPACT_10 : IMPACT_11;
    else
        m->classes[IMPACT] = IMPACT_21;
    return c != NONE || i != NONE || a != NONE;
}

/* False: other systems suffer no impact. */
static bool subsequent_classify(struct cvss_vector *v, struct macro_vector *m)
{
    enum { SAFETY, HIGH, LOW, NONE };
    int c = HIGH + effective_level(v, "MSC", "HLN"), i = effective_level(v, "MSI", "SHLN"),
        a = effective_level(v, "MSA", "SHLN");

    m->steps[SUBSEQUENT] = c + i + a;
    if (i != SAFETY && a != SAFETY)
        m->classes[SUBSEQUENT] = c == HIGH || i == HIGH || a == HIGH ? 1 : 2;
    return c != NONE || i != NONE || a != NONE;
}

/* Each group lowers the macro vector's score by a share of the distance to its next class. */
static int score_4(struct cvss_vector *v)
{
    enum { UNIT = 840 }; /* a multiple of every depth, so the arithmetic is exact */
    struct macro_vector m = { 0 };
    bool has_impact = impact_classify(v, &m), has_subsequent = subsequent_classify(v, &m);
    int loss = 0, divisor = 0;

    access_classify(v, &m);
    if (!has_impact && !has_subsequent)
        return 0;
    int score = macro_score(&m, ACCESS, 0);
    for (int i = 0; i < GROUPS; i++) {
        int level = m.classes[i];
        if (level + 1 == groups[i].count)
            continue;
        loss += (score - next_lower_score(&m, i)) * (m.steps[i] - groups[i].top[level]) * UNIT /
                groups[i].depth[level];
        divisor += UNIT;
    }
    return divisor ? (score * divisor - loss + divisor / 2) / divisor : score;
}

int cvss_score(const char *vector)
{
    struct cvss_vector v = { .text = vector };
    size_t length = strlen("CVSS:4.0/");
    int score = -1;

    if (strncmp(vector, "CVSS:3.0/", length) == 0 || strncmp(vector, "CVSS:3.1/", length) == 0)
        score = score_3(&v);
    else if (strncmp(vector, "CVSS:4.0/", length) == 0)
        score = score_4(&v);
    return v.is_malformed ? -1 : score;
}
