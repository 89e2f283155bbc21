/* core/tier/s3/documents.h -- parses what S3 and the sources of credentials respond with.
 *
 * XML is read with Expat; a document type declaration is refused, so no entity is expanded.
 * Pure; any thread. Errors: ERR_CORRUPT, ERR_NO_MEMORY.
 */
#ifndef RINGMAIN_CORE_TIER_S3_DOCUMENTS_H
#define RINGMAIN_CORE_TIER_S3_DOCUMENTS_H

#include "core/tier/s3/s3.h"
#include "core/tier/s3/signature.h"

/* The texts are safe to print, and are empty if the body is not an error document. */
struct s3_error {
    char code[64], message[200], region[S3_REGION_SIZE];
};

void s3_parse_error(struct slice xml, struct s3_error *error);
enum err s3_parse_page(struct slice xml, struct arena *arena, struct s3_page *page) MUST_CHECK; /* ListObjectsV2 */

bool s3_parse_role_keys(struct slice xml, struct s3_keys *keys) MUST_CHECK;      /* AssumeRoleWithWebIdentity */
bool s3_parse_metadata_keys(struct slice json, struct s3_keys *keys) MUST_CHECK; /* of a container or an instance */
bool s3_parse_profile_keys(struct slice ini, const char *profile, struct s3_keys *keys) MUST_CHECK;
bool s3_parse_property_keys(struct slice properties, struct s3_keys *keys) MUST_CHECK; /* Aiven's credentials file */

#endif
