/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the arguments of sql_query, sql_run and the like their types, which variable arguments would lose.
 * The compiler refuses a value that SQL cannot take, such as a json_t *, and widens every integer. A debug
 * build also ends the process if the number of values differs from the number of parameters. */
#ifndef STORAGE_META_SQL_VALUE_H
#define STORAGE_META_SQL_VALUE_H

#include <stddef.h>
#include <stdint.h>

struct sql_value {
    /* SQL_POINTER is NULL, or bytes without a size, which only the kind 'b' of sql.h accepts. */
    enum { SQL_END, SQL_INTEGER, SQL_REAL, SQL_TEXT, SQL_BLOB, SQL_POINTER } type;
    union {
        int64_t integer;
        double real;
        const void *pointer;
    };
    size_t size; /* of a blob */
};

/* A blob as an argument. If `bytes` is NULL, the parameter is null. */
static inline struct sql_value sql_bytes(const void *bytes, size_t size)
{
    return (struct sql_value){ SQL_BLOB, .pointer = bytes, .size = size };
}

static inline struct sql_value sql_value_integer(int64_t integer)
{
    return (struct sql_value){ SQL_INTEGER, .integer = integer };
}

static inline struct sql_value sql_value_unsigned(uint64_t integer)
{
    return sql_value_integer((int64_t)integer);
}

static inline struct sql_value sql_value_real(double real)
{
    return (struct sql_value){ SQL_REAL, .real = real };
}

static inline struct sql_value sql_value_text(const char *text)
{
    return (struct sql_value){ SQL_TEXT, .pointer = text };
}

static inline struct sql_value sql_value_pointer(const void *pointer)
{
    return (struct sql_value){ SQL_POINTER, .pointer = pointer };
}

static inline struct sql_value sql_value_itself(struct sql_value value)
{
    return value;
}

/* clang-format off */
#define SQL_VALUE(x) _Generic((x), \
    _Bool: sql_value_integer, int: sql_value_integer, long: sql_value_integer, long long: sql_value_integer, \
    unsigned: sql_value_unsigned, unsigned long: sql_value_unsigned, unsigned long long: sql_value_unsigned, \
    double: sql_value_real, \
    char *: sql_value_text, const char *: sql_value_text, \
    unsigned char *: sql_value_pointer, const unsigned char *: sql_value_pointer, \
    void *: sql_value_pointer, const void *: sql_value_pointer, \
    struct sql_value: sql_value_itself)(x)

/* An array of up to 20 values, followed by SQL_END. The preprocessor has no loop. Instead, each argument
 * pushes the list of numbers one place on, so that their count arrives in `count` and chooses a macro. */
#define SQL_VALUES(...) ((const struct sql_value[]){ SQL_EACH(__VA_ARGS__) { .type = SQL_END } })
#define SQL_EACH(...) SQL_CHOOSE(__VA_ARGS__ __VA_OPT__(,) \
    20, 19, 18, 17, 16, 15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0, )(__VA_ARGS__)
#define SQL_CHOOSE(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, count, ...) SQL_EACH_##count
#define SQL_EACH_0()
#define SQL_EACH_1(x) SQL_VALUE(x),
#define SQL_EACH_2(x, ...) SQL_VALUE(x), SQL_EACH_1(__VA_ARGS__)
#define SQL_EACH_3(x, ...) SQL_VALUE(x), SQL_EACH_2(__VA_ARGS__)
#define SQL_EACH_4(x, ...) SQL_VALUE(x), SQL_EACH_3(__VA_ARGS__)
#define SQL_EACH_5(x, ...) SQL_VALUE(x), SQL_EACH_4(__VA_ARGS__)
#define SQL_EACH_6(x, ...) SQL_VALUE(x), SQL_EACH_5(__VA_ARGS__)
#define SQL_EACH_7(x, ...) SQL_VALUE(x), SQL_EACH_6(__VA_ARGS__)
#define SQL_EACH_8(x, ...) SQL_VALUE(x), SQL_EACH_7(__VA_ARGS__)
#define SQL_EACH_9(x, ...) SQL_VALUE(x), SQL_EACH_8(__VA_ARGS__)
#define SQL_EACH_10(x, ...) SQL_VALUE(x), SQL_EACH_9(__VA_ARGS__)
#define SQL_EACH_11(x, ...) SQL_VALUE(x), SQL_EACH_10(__VA_ARGS__)
#define SQL_EACH_12(x, ...) SQL_VALUE(x), SQL_EACH_11(__VA_ARGS__)
#define SQL_EACH_13(x, ...) SQL_VALUE(x), SQL_EACH_12(__VA_ARGS__)
#define SQL_EACH_14(x, ...) SQL_VALUE(x), SQL_EACH_13(__VA_ARGS__)
#define SQL_EACH_15(x, ...) SQL_VALUE(x), SQL_EACH_14(__VA_ARGS__)
#define SQL_EACH_16(x, ...) SQL_VALUE(x), SQL_EACH_15(__VA_ARGS__)
#define SQL_EACH_17(x, ...) SQL_VALUE(x), SQL_EACH_16(__VA_ARGS__)
#define SQL_EACH_18(x, ...) SQL_VALUE(x), SQL_EACH_17(__VA_ARGS__)
#define SQL_EACH_19(x, ...) SQL_VALUE(x), SQL_EACH_18(__VA_ARGS__)
#define SQL_EACH_20(x, ...) SQL_VALUE(x), SQL_EACH_19(__VA_ARGS__)
/* clang-format on */

#endif
