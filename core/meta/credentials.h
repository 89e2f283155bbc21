/* core/meta/credentials.h -- SCRAM credentials and delegation tokens of an image, by name.
 *
 * A lookup is a binary search in the image's table (table.h). The strings and keys of a result point into the image.
 *
 * Threads: any shard that holds the image.
 */
#ifndef RINGMAIN_CORE_META_CREDENTIALS_H
#define RINGMAIN_CORE_META_CREDENTIALS_H

#include "core/meta/image.h"
#include "core/wire/schema/cluster/metadata_records.h"

/* mechanism: enum scram_mechanism. False: the user has no such credential. */
bool image_scram_credential(const struct image *image, struct slice name, int8_t mechanism,
                            struct user_scram_credential_record *credential) MUST_CHECK;
/* All of them; those of one user are adjacent. */
size_t image_scram_credential_count(const struct image *image);
struct user_scram_credential_record image_scram_credential_at(const struct image *image, size_t index);

bool image_enables_delegation_tokens(const struct image *image); /* delegation.token.secret.key is set */
/* The token may have expired. Its list of renewers is allocated in the arena. ERR_NOT_FOUND or ERR_NO_MEMORY. */
enum err image_delegation_token(const struct image *image, struct slice token_id, struct arena *arena,
                                struct delegation_token_record *token) MUST_CHECK;
size_t image_delegation_token_count(const struct image *image);
enum err image_delegation_token_at(const struct image *image, size_t index, struct arena *arena,
                                   struct delegation_token_record *token) MUST_CHECK;
/* These two need tokens to be enabled. The search compares in constant time. */
struct slice image_delegation_token_hmac(const struct image *image, size_t index);
bool image_delegation_token_by_hmac(const struct image *image, struct slice hmac, size_t *index) MUST_CHECK;

#endif
