/* AlterUserScramCredentials and DescribeUserScramCredentials (KIP-554). Unlike Kafka, a request may change both
 * mechanisms of one user, which is what kafka-configs sends when it is given both. */
#include "core/controller/internal.h"
#include "core/controller/security.h"
#include "core/auth/credential/scram_keys.h"
#include "core/meta/credentials.h"

#include <stdlib.h>

typedef struct alter_user_scram_credentials_response_result alter_result;
typedef struct describe_user_scram_credentials_response_result describe_result;

/* ---- alter ------------------------------------------------------------------------------------------------------- */

struct scram_change {
    struct slice user;
    int32_t place; /* deletions come first */
    int8_t mechanism;
    const struct alter_user_scram_credentials_request_upsertion *upsertion; /* NULL: a deletion */
};

struct scram_changes {
    struct scram_change *items;
    int32_t count;
};

static int scram_users_compare_changes(const void *first, const void *second)
{
    const struct scram_change *a = first, *b = second;
    int order = slice_compare(a->user, b->user);
    return order != 0 ? order : a->place - b->place;
}

/* The changes sorted by user, and a response with room for their results. */
static enum err scram_users_sort_changes(struct arena *arena,
                                         const struct alter_user_scram_credentials_request *request,
                                         struct scram_changes *changes,
                                         struct alter_user_scram_credentials_response *response)
{
    size_t count = (size_t)request->deletions.count + (size_t)request->upsertions.count;
    *changes = (struct scram_changes){.items = ARENA_ARRAY(arena, struct scram_change, count)};
    *response =
        (struct alter_user_scram_credentials_response){.results.items = ARENA_ARRAY(arena, alter_result, count)};
    if (changes->items == NULL || response->results.items == NULL)
        return ERR_NO_MEMORY;
    for (int32_t i = 0; i < request->deletions.count; i++, changes->count++)
        changes->items[changes->count] = (struct scram_change){request->deletions.items[i].name, changes->count,
                                                               request->deletions.items[i].mechanism, NULL};
    for (int32_t i = 0; i < request->upsertions.count; i++, changes->count++)
        changes->items[changes->count] =
            (struct scram_change){request->upsertions.items[i].name, changes->count,
                                  request->upsertions.items[i].mechanism, &request->upsertions.items[i]};
    qsort(changes->items, count, sizeof *changes->items, scram_users_compare_changes);
    return ERR_OK;
}

/* Takes the changes of the first user off the front. */
static struct scram_changes scram_users_next(struct scram_changes *rest)
{
    struct scram_changes own = {rest->items, 0};
    while (own.count < rest->count && slice_equal(rest->items[own.count].user, rest->items[0].user))
        own.count++;
    *rest = (struct scram_changes){rest->items + own.count, rest->count - own.count};
    return own;
}

static struct verdict scram_users_check_change(const struct image *image, const struct scram_change *change)
{
    struct user_scram_credential_record existing;
    if (!image_supports(image, METADATA_VERSION_SCRAM))
        return (struct verdict){KAFKA_ERROR_UNSUPPORTED_VERSION, "The current metadata.version does not support SCRAM"};
    if (change->user.length == 0)
        return (struct verdict){KAFKA_ERROR_UNACCEPTABLE_CREDENTIAL, "Username must not be empty"};
    if (scram_mechanism_name(change->mechanism) == NULL)
        return (struct verdict){KAFKA_ERROR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism"};
    if (change->upsertion == NULL && !image_scram_credential(image, change->user, change->mechanism, &existing))
        return (struct verdict){KAFKA_ERROR_RESOURCE_NOT_FOUND,
                                "Attempt to delete a user credential that does not exist"};
    if (change->upsertion == NULL)
        return GOOD;
    if (change->upsertion->iterations < SCRAM_ITERATIONS_MIN)
        return (struct verdict){KAFKA_ERROR_UNACCEPTABLE_CREDENTIAL, "Too few iterations"};
    if (change->upsertion->iterations > SCRAM_ITERATIONS_MAX)
        return (struct verdict){KAFKA_ERROR_UNACCEPTABLE_CREDENTIAL, "Too many iterations"};
    if (change->upsertion->salted_password.length == 0)
        return (struct verdict){KAFKA_ERROR_UNACCEPTABLE_CREDENTIAL, "The salted password must not be empty"};
    return GOOD;
}

static struct verdict scram_users_check(const struct image *image, struct scram_changes own)
{
    for (int32_t i = 0; i < own.count; i++) { /* with two mechanisms it ends at the third change */
        for (int32_t k = 0; k < i; k++)
            if (own.items[k].mechanism == own.items[i].mechanism)
                return (struct verdict){KAFKA_ERROR_DUPLICATE_RESOURCE,
                                        "A user credential cannot be altered twice in the same request"};
        struct verdict verdict = scram_users_check_change(image, &own.items[i]);
        if (is_bad(verdict))
            return verdict;
    }
    return GOOD;
}

enum err controller_add_scram_record(struct meta_records *records, struct arena *arena,
                                     const struct alter_user_scram_credentials_request_upsertion *upsertion)
{
    struct meta_record *record = meta_records_add(records, arena, META_SCRAM_CREDENTIAL);
    struct scram_keys *keys = ARENA_NEW(arena, struct scram_keys);
    if (record == NULL || keys == NULL || !scram_derive_keys(upsertion->mechanism, upsertion->salted_password, keys))
        return ERR_NO_MEMORY;
    size_t key_bytes = scram_digest_bytes(upsertion->mechanism);
    record->scram_credential =
        (struct user_scram_credential_record){.name = upsertion->name,
                                              .mechanism = upsertion->mechanism,
                                              .salt = upsertion->salt,
                                              .stored_key = slice_of(keys->stored_key, key_bytes),
                                              .server_key = slice_of(keys->server_key, key_bytes),
                                              .iterations = upsertion->iterations};
    return ERR_OK;
}

static enum err scram_users_add_record(struct controller *controller, const struct scram_change *change)
{
    if (change->upsertion != NULL)
        return controller_add_scram_record(&controller->records, controller->arena, change->upsertion);
    struct meta_record *record =
        meta_records_add(&controller->records, controller->arena, META_REMOVE_SCRAM_CREDENTIAL);
    if (record == NULL)
        return ERR_NO_MEMORY;
    record->remove_scram_credential.name = change->user;
    record->remove_scram_credential.mechanism = change->mechanism;
    return ERR_OK;
}

enum err controller_alter_scram_users(struct controller *controller,
                                      const struct alter_user_scram_credentials_request *request,
                                      struct alter_user_scram_credentials_response *response)
{
    struct scram_changes rest;
    enum err err = scram_users_sort_changes(controller->arena, request, &rest, response);
    while (err == ERR_OK && rest.count > 0) {
        struct scram_changes own = scram_users_next(&rest);
        struct verdict verdict = scram_users_check(controller->image, own);
        response->results.items[response->results.count++] = (alter_result){
            .user = own.items[0].user, .error_code = verdict.code, .error_message = slice_from_string(verdict.message)};
        for (int32_t i = 0; i < own.count && !is_bad(verdict) && err == ERR_OK; i++)
            err = scram_users_add_record(controller, &own.items[i]);
    }
    return err;
}

enum err controller_refuse_scram_users(struct arena *arena, const struct alter_user_scram_credentials_request *request,
                                       int16_t error, struct alter_user_scram_credentials_response *response)
{
    struct scram_changes rest;
    enum err err = scram_users_sort_changes(arena, request, &rest, response);
    while (err == ERR_OK && rest.count > 0)
        response->results.items[response->results.count++] =
            (alter_result){.user = scram_users_next(&rest).items[0].user,
                           .error_code = error,
                           .error_message = slice_from_string(kafka_error_text(error))};
    return err;
}

/* ---- describe ---------------------------------------------------------------------------------------------------- */

static enum err scram_users_describe(const struct image *image, struct arena *arena, const struct repeat *user,
                                     describe_result *result)
{
    typedef struct describe_user_scram_credentials_response_info info;
    *result = (describe_result){.user = user->name,
                                .error_message = SLICE_LITERAL(""),
                                .credential_infos.items = ARENA_ARRAY(arena, info, SCRAM_SHA_512)};
    if (result->credential_infos.items == NULL)
        return ERR_NO_MEMORY;
    for (int8_t mechanism = SCRAM_SHA_256; user->mark == REPEAT_NONE && mechanism <= SCRAM_SHA_512; mechanism++) {
        struct user_scram_credential_record credential;
        if (image_scram_credential(image, user->name, mechanism, &credential))
            result->credential_infos.items[result->credential_infos.count++] =
                (info){.mechanism = mechanism, .iterations = credential.iterations};
    }
    if (result->credential_infos.count > 0)
        return ERR_OK;
    struct verdict verdict =
        user->mark == REPEAT_NONE
            ? refuse(arena, KAFKA_ERROR_RESOURCE_NOT_FOUND,
                     "Attempt to describe a user credential that does not exist: %.*s", SLICE_ARG(user->name))
            : refuse(arena, KAFKA_ERROR_DUPLICATE_RESOURCE,
                     "Cannot describe SCRAM credentials for the same user twice in a single request: %.*s",
                     SLICE_ARG(user->name));
    result->error_code = verdict.code;
    result->error_message = slice_from_string(verdict.message);
    return ERR_OK;
}

/* The users of the request, or all users if it names none. NULL: no memory. */
static struct repeat *scram_users_to_describe(const struct image *image, struct arena *arena,
                                              const struct describe_user_scram_credentials_request *request, int *count)
{
    size_t most = request->users.count > 0 ? (size_t)request->users.count : image_scram_credential_count(image);
    struct repeat *users = ARENA_ARRAY(arena, struct repeat, most);
    *count = 0;
    for (size_t i = 0; users != NULL && i < most; i++) {
        bool is_named = request->users.count > 0;
        struct slice name = is_named ? request->users.items[i].name : image_scram_credential_at(image, i).name;
        if (is_named || *count == 0 || !slice_equal(users[*count - 1].name, name))
            users[(*count)++].name = name;
    }
    return users != NULL && mark_repeats(arena, users, *count) ? users : NULL;
}

enum err controller_describe_scram_users(const struct image *image, struct arena *arena,
                                         const struct describe_user_scram_credentials_request *request,
                                         struct describe_user_scram_credentials_response *response)
{
    int count;
    const struct repeat *users = scram_users_to_describe(image, arena, request, &count);
    WIRE_DEFAULTS(describe_user_scram_credentials_response_schema, response);
    response->results.items = ARENA_ARRAY(arena, describe_result, (size_t)count);
    enum err err = users == NULL || response->results.items == NULL ? ERR_NO_MEMORY : ERR_OK;
    for (int i = 0; err == ERR_OK && i < count; i++)
        if (users[i].mark != REPEAT_LATER)
            err = scram_users_describe(image, arena, &users[i], &response->results.items[response->results.count++]);
    return err;
}
