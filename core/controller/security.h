/* core/controller/security.h -- the controller's decisions about ACLs, SCRAM credentials and delegation tokens, and
 * their descriptions. controller.h states the invariants, the memory and the errors.
 *
 * The functions that take an image only read, so any shard may call them.
 * Kafka: AclApis, AclControlManager, ScramControlManager, ScramImage, DelegationTokenControlManager.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_SECURITY_H
#define RINGMAIN_CORE_CONTROLLER_SECURITY_H

#include "core/controller/controller.h"

enum { CONTROLLER_ACL_CHANGES_MAX = 10000, CONTROLLER_TOKEN_REMOVALS_MAX = 1000 };

/* ---- acls.c ------------------------------------------------------------------------------------------------------ */

enum err controller_create_acls(struct controller *controller, const struct create_acls_request *request,
                                struct create_acls_response *response) MUST_CHECK;
enum err controller_delete_acls(struct controller *controller, const struct delete_acls_request *request,
                                struct delete_acls_response *response) MUST_CHECK;
enum err controller_describe_acls(const struct image *image, struct arena *arena,
                                  const struct describe_acls_request *request,
                                  struct describe_acls_response *response) MUST_CHECK;

/* ---- scram_users.c ----------------------------------------------------------------------------------------------- */

/* The changes of one user are made together or not at all. */
enum err controller_alter_scram_users(struct controller *controller,
                                      const struct alter_user_scram_credentials_request *request,
                                      struct alter_user_scram_credentials_response *response) MUST_CHECK;
/* Appends the record of a valid credential. Formatting uses it too. */
enum err controller_add_scram_record(struct meta_records *records, struct arena *arena,
                                     const struct alter_user_scram_credentials_request_upsertion *upsertion) MUST_CHECK;
/* A response in which every user of the request has this error. */
enum err controller_refuse_scram_users(struct arena *arena, const struct alter_user_scram_credentials_request *request,
                                       int16_t error,
                                       struct alter_user_scram_credentials_response *response) MUST_CHECK;
enum err controller_describe_scram_users(const struct image *image, struct arena *arena,
                                         const struct describe_user_scram_credentials_request *request,
                                         struct describe_user_scram_credentials_response *response) MUST_CHECK;

/* ---- delegation_tokens.c ----------------------------------------------------------------------------------------- */

struct token_caller {
    const struct default_principal_data *principal;
    int64_t now_ms; /* wall clock */
    bool is_super_user;
};

/* "User:alice", in the arena; null: no memory. */
struct slice controller_principal_text(struct arena *arena, struct slice type, struct slice name);
/* A response without a token. It names the owner, who is the caller unless the request names another. */
void controller_begin_token_response(const struct default_principal_data *caller,
                                     const struct create_delegation_token_request *request,
                                     struct create_delegation_token_response *response);
/* The caller has been authorized for the owner. */
enum err controller_create_token(struct controller *controller, const struct token_caller *caller,
                                 const struct create_delegation_token_request *request,
                                 struct create_delegation_token_response *response) MUST_CHECK;
/* Its owner and its renewers may renew a token, and expire it. */
bool controller_may_renew_token(const struct delegation_token_record *token,
                                const struct default_principal_data *caller);
/* Unlike in Kafka, a super user may remove any token, because nobody else can if its owner has been deleted. */
bool controller_may_expire_token(const struct delegation_token_record *token, const struct token_caller *caller,
                                 int64_t period_ms);
enum err controller_renew_token(struct controller *controller, const struct token_caller *caller,
                                const struct renew_delegation_token_request *request,
                                struct renew_delegation_token_response *response) MUST_CHECK;
enum err controller_expire_token(struct controller *controller, const struct token_caller *caller,
                                 const struct expire_delegation_token_request *request,
                                 struct expire_delegation_token_response *response) MUST_CHECK;
/* At most CONTROLLER_TOKEN_REMOVALS_MAX at once. */
enum err controller_remove_expired_tokens(struct controller *controller, int64_t now_ms) MUST_CHECK;

struct token_viewer {
    const struct default_principal_data *principal;
    /* For a token that the principal neither owns, nor has requested, nor may renew. */
    bool (*may_describe)(const struct token_viewer *viewer, const struct delegation_token_record *token);
};
enum err controller_describe_tokens(const struct image *image, struct arena *arena, const struct token_viewer *viewer,
                                    const struct describe_delegation_token_request *request,
                                    struct describe_delegation_token_response *response) MUST_CHECK;

#endif
