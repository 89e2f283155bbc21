/* The checksums with which the store verifies an upload. */
#define OPENSSL_SUPPRESS_DEPRECATED /* MD5_CTX needs no allocation, so a digest can be copied and dropped */
#include "core/tier/s3/call.h"
#include "io/base/base64.h"
#include "core/wire/crc32c.h"

#include <openssl/md5.h>

_Static_assert(sizeof(MD5_CTX) <= sizeof((struct s3_digest *)NULL)->_md5, "the state of MD5 must fit");

void s3_digest_init(struct s3_digest *digest, enum s3_checksum kind)
{
    *digest = (struct s3_digest){.kind = kind};
    if (kind == S3_CHECKSUM_MD5)
        MD5_Init((MD5_CTX *)digest->_md5);
}

void s3_digest_add(struct s3_digest *digest, const void *data, size_t length)
{
    if (digest->kind == S3_CHECKSUM_CRC32C && length > 0)
        digest->_crc = crc32c(digest->_crc, data, length);
    else if (digest->kind == S3_CHECKSUM_MD5)
        MD5_Update((MD5_CTX *)digest->_md5, data, length);
}

void s3_checksum_header(const struct s3_digest *digest, char header[S3_CHECKSUM_HEADER_SIZE])
{
    struct page page = {.text = header, .capacity = S3_CHECKSUM_HEADER_SIZE};
    struct s3_digest copy = *digest;
    uint8_t bytes[MD5_DIGEST_LENGTH];
    header[0] = '\0';
    if (digest->kind == S3_CHECKSUM_CRC32C) {
        put_u32(bytes, digest->_crc);
        page_add(&page, "x-amz-checksum-crc32c: ");
        base64_encode(BASE64_STANDARD, slice_of(bytes, sizeof digest->_crc), &page);
    } else if (digest->kind == S3_CHECKSUM_MD5) {
        MD5_Final(bytes, (MD5_CTX *)copy._md5);
        page_add(&page, "content-md5: ");
        base64_encode(BASE64_STANDARD, slice_of(bytes, sizeof bytes), &page);
    }
}
