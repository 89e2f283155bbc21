/* core/tier/s3/signature.h -- AWS Signature Version 4 for S3.
 *
 * libcurl 7.88 can sign, but only requests that are already canonical, and not with a corrected clock
 * (docs/decisions/object-store.md). Pure; any thread.
 */
#ifndef RINGMAIN_CORE_TIER_S3_SIGNATURE_H
#define RINGMAIN_CORE_TIER_S3_SIGNATURE_H

#include "io/base/arena.h"
#include "io/base/bytes.h"

enum { S3_REGION_SIZE = 64, S3_HEADERS_MAX = 10 };

struct s3_keys {
    char id[256], secret[256], token[8192]; /* the token may be empty */
    int64_t expires_ms;                     /* 0: never */
};

struct s3_unsigned {
    const char *method, *host, *region;
    const char *path, *query; /* encoded; the query is sorted and may be empty */
    const char *payload_hash;
    int64_t wall_ms;
};

struct s3_headers {
    const char *items[S3_HEADERS_MAX]; /* "name: value" with the name in lower case */
    int count;
};

/* False: the id or the secret is empty, or one of the three is too long or could not stand in a header. */
bool s3_keys_set(struct s3_keys *keys, struct slice id, struct slice secret, struct slice token) MUST_CHECK;
void s3_headers_add(struct s3_headers *headers, const char *header); /* NULL, from a full arena, is ignored */
/* Adds host, the x-amz-* headers of signing, and authorization, which covers all headers. False: out of memory. */
bool s3_sign(const struct s3_unsigned *request, const struct s3_keys *keys, struct s3_headers *headers,
             struct arena *arena) MUST_CHECK;
/* Percent-encodes all but the unreserved characters and those in `kept`. "" if the arena is full. */
const char *s3_encode(struct slice text, const char *kept, struct arena *arena);

bool s3_is_region(const char *text);
const char *s3_aws_domain(const char *region);

static inline bool s3_is_alphanumeric(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

#endif
