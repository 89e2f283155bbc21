/* io/base/words.h -- the words of a line and the items of a list, as slices of that text. Pure; any thread. */
#ifndef RINGMAIN_IO_BASE_WORDS_H
#define RINGMAIN_IO_BASE_WORDS_H

#include "io/base/bytes.h"

#include <strings.h>

/* Ignores the case. */
static inline bool words_equal(struct slice text, const char *word)
{
    return text.length == strlen(word) && strncasecmp((const char *)text.data, word, text.length) == 0;
}

/* The next word of a line; empty at its end. */
static inline struct slice words_next(struct slice *line)
{
    const uint8_t *blank = line->length == 0 ? NULL : memchr(line->data, ' ', line->length);
    struct slice word = slice_of(line->data, blank == NULL ? line->length : (size_t)(blank - line->data));
    size_t taken = word.length + (blank != NULL);
    *line = slice_of(line->data + taken, line->length - taken);
    return word;
}

/* The next item of a comma-separated list that is not empty, without the blanks around it; false at its end. */
static inline bool words_next_item(const char **rest, struct slice *item)
{
    const char *at = *rest + strspn(*rest, ", \t");
    size_t length = strcspn(at, ",");
    *rest = at + length;
    while (length > 0 && (at[length - 1] == ' ' || at[length - 1] == '\t'))
        length--;
    *item = slice_of(at, length);
    return length > 0;
}

#endif
