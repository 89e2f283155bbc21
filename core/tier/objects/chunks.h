/* core/tier/objects/chunks.h -- maps a range of a segment to a range of its object, and undoes compression and
 * encryption.
 *
 * A compressed chunk is one zstd frame. An encrypted one is a 12-byte IV, AES-256-GCM text and a 16-byte tag. Each
 * index is encrypted as one chunk and is never compressed.
 *
 * Pure; any thread. Unlocking and decoding take milliseconds, so they belong in a job unless the manifest is plain.
 * Errors: ERR_CORRUPT for bytes that do not decrypt, or do not decompress to the size in the manifest; ERR_NO_MEMORY.
 */
#ifndef RINGMAIN_CORE_TIER_OBJECTS_CHUNKS_H
#define RINGMAIN_CORE_TIER_OBJECTS_CHUNKS_H

#include "core/tier/objects/manifest.h"

/* rsm.config.encryption.key.pairs.<id>.private.key.file */
struct chunks_private_key {
    const char *id;
    struct slice pem;
};

struct chunks_span {
    struct object_range original; /* in the segment */
    struct object_range stored;   /* in the .log object */
};

/* The smallest span that covers the range, which must begin inside the segment and is cut at its end. For a plain
 * segment that is the range itself; otherwise it consists of whole chunks. */
struct chunks_span chunks_locate(const struct manifest *manifest, struct object_range range);
/* Decrypts the data key, which decoding needs. Does nothing if the segment is not encrypted or is already unlocked.
 * ERR_ACCESS: none of the keys has the manifest's id, or that key does not fit. */
enum err chunks_unlock(struct manifest *manifest, const struct chunks_private_key *keys, int key_count) MUST_CHECK;
/* `stored` has the span's stored bytes and is overwritten. `original` gets the span's original bytes. */
enum err chunks_decode(const struct manifest *manifest, const struct chunks_span *span, uint8_t *stored,
                       uint8_t *original, struct mem *scratch) MUST_CHECK;
/* Decodes in place the bytes of manifest->indexes[i]. *index points into `stored`. */
enum err chunks_decode_index(const struct manifest *manifest, uint8_t *stored, size_t length,
                             struct slice *index) MUST_CHECK;

#endif
