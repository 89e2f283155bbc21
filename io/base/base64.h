/* io/base/base64.h -- base64 and base64url (RFC 4648).
 *
 * libcrypto has no base64url, and its decoder ignores white space and counts padding as data. This decoder accepts only
 * the canonical text, so that a signed or compared value has one spelling. Pure; any thread.
 */
#ifndef RINGMAIN_IO_BASE_BASE64_H
#define RINGMAIN_IO_BASE_BASE64_H

#include "io/base/bytes.h"
#include "io/base/page.h"

enum base64_alphabet {
    BASE64_STANDARD, /* written with padding */
    BASE64_URL,      /* written without */
};

void base64_encode(enum base64_alphabet alphabet, struct slice bytes, struct page *page);
/* Writes base64_padded_length characters, without a NUL. */
void base64_encode_padded(enum base64_alphabet alphabet, struct slice bytes, char *text);
/* Padding is optional. Returns the bytes in `out`, or null if the text is invalid or they exceed the capacity. */
struct slice base64_decode(enum base64_alphabet alphabet, struct slice text, uint8_t *out, size_t capacity);

static inline size_t base64_padded_length(size_t byte_count)
{
    return (byte_count + 2) / 3 * 4;
}

#endif
