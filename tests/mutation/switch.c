/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into the programs of scripts/mutate. The variable MUTANT has the number of the negated condition.
 * MUTANT_MAP names a file with a byte for each condition, which becomes 1 when any process reaches it. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static long active = -1;
static volatile char *reached = MAP_FAILED;

__attribute__((constructor)) static void read_environment(void)
{
    const char *number = getenv("MUTANT"), *map = getenv("MUTANT_MAP");
    int fd = map ? open(map, O_RDWR | O_CLOEXEC) : -1;

    if (number)
        active = strtol(number, NULL, 10);
    if (fd >= 0) {
        reached = mmap(NULL, (size_t)lseek(fd, 0, SEEK_END), PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
    }
}

int mutant_is_on(int number)
{
    if (reached != MAP_FAILED)
        reached[number] = 1;
    return number == active;
}
