/* core/json/json_plain.h -- the inner loop that the JSON scanner and writer share. Pure; any core. */
#ifndef RINGMAIN_CORE_JSON_JSON_PLAIN_H
#define RINGMAIN_CORE_JSON_JSON_PLAIN_H

#include <stdint.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* Skips printable ASCII other than the quote and the backslash. */
static inline const uint8_t *json_skip_plain(const uint8_t *at, const uint8_t *end)
{
#ifdef __SSE2__
    for (; end - at >= 16; at += 16) {
        __m128i bytes = _mm_loadu_si128((const __m128i *)(const void *)at);
        /* After adding 1, a signed comparison finds 0x00 to 0x1f and 0x7f to 0xff. */
        __m128i other = _mm_cmplt_epi8(_mm_add_epi8(bytes, _mm_set1_epi8(1)), _mm_set1_epi8(0x21));
        __m128i quote = _mm_cmpeq_epi8(bytes, _mm_set1_epi8('"'));
        __m128i backslash = _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\'));
        unsigned found = (unsigned)_mm_movemask_epi8(_mm_or_si128(other, _mm_or_si128(quote, backslash)));
        if (found != 0)
            return at + __builtin_ctz(found);
    }
#endif
    while (at < end && *at >= 0x20 && *at < 0x7f && *at != '"' && *at != '\\')
        at++;
    return at;
}

#endif
