/* io/base/prefix.h -- prefixes and suffixes. Every text starts and ends with itself and with "". Pure; any thread. */
#ifndef RINGMAIN_IO_BASE_PREFIX_H
#define RINGMAIN_IO_BASE_PREFIX_H

#include "io/base/bytes.h"

static inline bool slice_starts_with(struct slice text, struct slice prefix)
{
    return prefix.length <= text.length && (prefix.length == 0 || memcmp(text.data, prefix.data, prefix.length) == 0);
}

static inline bool string_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static inline bool string_ends_with(const char *text, const char *suffix)
{
    size_t length = strlen(text), suffix_length = strlen(suffix);
    return length >= suffix_length && strcmp(text + length - suffix_length, suffix) == 0;
}

#endif
