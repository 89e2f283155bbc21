#include "core/tier/s3/from_config.h"
#include "core/wire/text.h"
#include "io/base/array.h"
#include "io/reactor/user_file.h"
#include "net/tools/cli/tier/tier.h"
#include "net/start/settings.h"

#include <stdarg.h>
#include <stdlib.h>

enum { TIER_WINDOW = 64, TIER_BACKUP_MAX_BYTES = 1 << 30, TIER_PRIVATE_KEY_BYTES = 64 << 10 };

#define TIER_KEEPS_VERSIONS                                                                                            \
    "keeps deleted and replaced objects until a lifecycle rule expires noncurrent versions and delete markers."

const char *tier_printable(const char *key, char text[OBJECT_KEY_SIZE])
{
    return text_quotable(slice_from_string(key), text, OBJECT_KEY_SIZE);
}

bool tier_problem(struct tier_store *store, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const char *kept = arena_vprintf(&store->cli->arena, format, arguments);
    va_end(arguments);
    ARRAY_APPEND(&store->cli->arena, store->problems, store->problem_count, &kept);
    return kept == NULL ? cli_out_of_memory() : cli_error("%s", kept);
}

struct json *tier_json_texts(const char *const *texts, int count)
{
    struct json *array = cli_json_array();
    for (int i = 0; i < count; i++)
        json_push(array, cli_json_word(texts[i]));
    return array;
}

/* Not every store reports versions, so the note is shown in any case. */
const char *tier_versions_note(const struct tier_store *store)
{
    return store->is_versioned ? "This bucket is versioned, so it " TIER_KEEPS_VERSIONS
                               : "A versioned bucket " TIER_KEEPS_VERSIONS;
}

void tier_print_json(const struct tier_store *store, bool is_ok, struct json *document)
{
    json_set(document, "is_ok", json_new_bool(is_ok));
    json_set(document, "is_versioned", json_new_bool(store->is_versioned));
    json_set(document, "problems", tier_json_texts(store->problems, store->problem_count));
    cli_print_json(document);
}

bool tier_store_open(struct tier_store *store, struct cli *cli)
{
    struct settings_source source = {.file = store->config_file,
                                     .overrides = store->overrides,
                                     .override_count = store->override_count,
                                     .is_for_files = true};
    char why[WHY_SIZE];
    store->cli = cli;
    store->settings.environment = getenv;
    cli->arena.limit = SIZE_MAX;                                     /* a listing may have millions of keys */
    local_node_choose(&cli->arena, store->reads_variables, &source); /* without a source, no bucket is configured */
    if (settings_load(cli->client.io, &source, &cli->arena, &store->node_settings, &store->config) > 0)
        return false;
    if (store->config->ringmain_tier_url == NULL && store->config->rsm_bucket_name == NULL)
        return tier_problem(
            store, "No bucket is configured. Give --config FILE or --override ringmain.tier.url=s3://BUCKET/PREFIX.");
    if (!s3_settings_from_config(store->config, &cli->arena, &store->settings, why))
        return tier_problem(store, "The settings of tiered storage are not valid: %s.", why);
    store->client = s3_open(cli->client.io, &store->settings);
    return store->client != NULL || cli_out_of_memory();
}

void tier_store_close(struct tier_store *store)
{
    s3_close(store->client);
    store->client = NULL;
}

bool tier_store_read_keys(struct tier_store *store, const struct chunks_private_key **keys)
{
    struct cli *cli = store->cli;
    const struct broker_config *config = store->config;
    struct chunks_private_key *read =
        ARENA_ARRAY(&cli->arena, struct chunks_private_key, (size_t)config->private_key_file_count + 1);
    for (int i = 0; !cli->arena.failed && i < config->private_key_file_count; i++) {
        const struct config_setting *file = &config->private_key_files[i];
        read[i].id = file->name;
        struct user_file key = user_file_read(io_fs(cli->client.io), &cli->arena, file->value, TIER_PRIVATE_KEY_BYTES);
        if (key.err != ERR_OK)
            return cli_error("%s cannot be read: %s.", file->value, key.problem);
        read[i].pem = key.text;
    }
    *keys = read;
    return !cli->arena.failed || cli_out_of_memory();
}

static struct s3_request tier_request(const struct tier_store *store, void (*done)(struct s3_request *request))
{
    return (struct s3_request){.done = done, .priority = S3_PRIORITY_READ, .retry_ms = store->cli->client.timeout_ms};
}

/* ---- listing ---- */

struct tier_listing {
    struct s3_listing listing;
    struct tier_store *store;
    const char *token;
};

static void tier_store_list_done(struct s3_request *request)
{
    struct tier_listing *listing = CONTAINER_OF(request, struct tier_listing, listing.request);
    struct tier_store *store = listing->store;
    struct arena *arena = &store->cli->arena;
    const struct s3_page *page = &listing->listing.page;
    if (request->err != ERR_OK)
        tier_problem(store, "The bucket cannot be listed: %s.", request->why);
    for (int i = 0; i < page->count; i++) {
        struct s3_entry entry = page->entries[i];
        entry.key = arena_string(arena, entry.key, strlen(entry.key));
        ARRAY_APPEND(arena, store->entries, store->entry_count, &entry);
    }
    listing->token = page->next_token == NULL ? NULL : arena_string(arena, page->next_token, strlen(page->next_token));
}

static int tier_entries_compare(const void *a, const void *b)
{
    return strcmp(((const struct s3_entry *)a)->key, ((const struct s3_entry *)b)->key);
}

bool tier_store_list(struct tier_store *store, const char *prefix)
{
    struct client *client = &store->cli->client;
    struct tier_listing listing = {.listing.request = tier_request(store, tier_store_list_done), .store = store};
    store->entries = NULL;
    store->entry_count = 0;
    do {
        if (s3_list(store->client, &listing.listing, prefix, listing.token) != ERR_OK)
            return cli_out_of_memory();
        while (s3_is_running(&listing.listing.request))
            client->turn(client);
        if (listing.listing.request.err != ERR_OK)
            return false;
        if (store->cli->arena.failed)
            return cli_out_of_memory();
    } while (listing.token != NULL);
    ARRAY_SORT(store->entries, store->entry_count, tier_entries_compare);
    return true;
}

const struct s3_entry *tier_store_find(const struct tier_store *store, const char *key)
{
    const struct s3_entry wanted = {.key = key};
    return store->entry_count == 0
               ? NULL
               : bsearch(&wanted, store->entries, (size_t)store->entry_count, sizeof wanted, tier_entries_compare);
}

const struct s3_entry *tier_store_find_object(const struct tier_store *store, const struct object_name *name,
                                              enum object_kind kind)
{
    char key[OBJECT_KEY_SIZE];
    return object_key_format(store->settings.prefix, name, kind, key) ? tier_store_find(store, key) : NULL;
}

/* ---- transfers ---- */

struct tier_slot {
    struct s3_request request;
    struct tier_transfer *transfer;
    bool *has_failed;
    struct tier_store *store;
};

static void tier_store_transfer_done(struct s3_request *request)
{
    static const char *const verbs[] = {[TIER_GET] = "read", [TIER_PUT] = "written", [TIER_DELETE] = "deleted"};
    struct tier_slot *slot = CONTAINER_OF(request, struct tier_slot, request);
    struct tier_transfer *transfer = slot->transfer;
    bool is_read = transfer->method == TIER_GET;
    char key[OBJECT_KEY_SIZE];
    transfer->err = request->err;
    slot->store->is_versioned |= request->has_version;
    if (is_read && request->err == ERR_OK && request->length < transfer->bytes.length)
        transfer->err = ERR_CORRUPT;
    if (transfer->may_be_refused && transfer->err == ERR_ACCESS)
        transfer->refusal = arena_string(&slot->store->cli->arena, request->why, strlen(request->why));
    if (transfer->err == ERR_OK || transfer->refusal != NULL || *slot->has_failed ||
        (is_read && (transfer->err == ERR_NOT_FOUND || transfer->err == ERR_CORRUPT)))
        return;
    *slot->has_failed = true;
    tier_problem(slot->store, "The object %s cannot be %s: %s.", tier_printable(transfer->key, key),
                 verbs[transfer->method], request->why);
}

static enum err tier_store_start(struct tier_store *store, struct tier_slot *slot, struct arena *arena)
{
    struct tier_transfer *transfer = slot->transfer;
    if (transfer->method == TIER_PUT)
        return s3_put(store->client, &slot->request, transfer->key, transfer->bytes);
    if (transfer->method == TIER_DELETE)
        return s3_delete(store->client, &slot->request, transfer->key);
    size_t length = (size_t)transfer->range.length;
    uint8_t *buffer = arena_reserve(arena, length);
    transfer->bytes = slice_of(buffer, length);
    return buffer == NULL ? ERR_NO_MEMORY
                          : s3_get(store->client, &slot->request, transfer->key, transfer->range.pos, buffer, length);
}

bool tier_store_transfer(struct tier_store *store, struct tier_transfer *transfers, int count, struct arena *arena)
{
    struct client *client = &store->cli->client;
    struct tier_slot slots[TIER_WINDOW] = {0};
    bool has_failed = false, is_running = true;
    for (int next = 0; is_running && !has_failed;) {
        is_running = false;
        for (struct tier_slot *slot = slots; slot < slots + TIER_WINDOW && !has_failed; slot++) {
            if (!s3_is_running(&slot->request) && next < count) {
                *slot = (struct tier_slot){tier_request(store, tier_store_transfer_done), &transfers[next++],
                                           &has_failed, store};
                has_failed = tier_store_start(store, slot, arena) != ERR_OK && !cli_out_of_memory();
            }
            is_running |= s3_is_running(&slot->request);
        }
        if (is_running && !has_failed)
            client->turn(client);
    }
    for (int i = 0; i < TIER_WINDOW; i++)
        s3_cancel(&slots[i].request);
    return !has_failed;
}

struct tier_reading {
    struct s3_request request;
    struct tier_store *store;
    const char *key;
};

static void tier_store_read_done(struct s3_request *request)
{
    struct tier_reading *reading = CONTAINER_OF(request, struct tier_reading, request);
    char key[OBJECT_KEY_SIZE];
    if (request->err != ERR_OK && request->err != ERR_LIMIT)
        tier_problem(reading->store, "The object %s cannot be read: %s.", tier_printable(reading->key, key),
                     request->why);
}

/* The object may have been replaced since the listing, so its size is only a first guess. */
bool tier_store_read(struct tier_store *store, const struct s3_entry *entry, struct slice *bytes)
{
    struct client *client = &store->cli->client;
    struct tier_reading reading = {tier_request(store, tier_store_read_done), store, entry->key};
    struct s3_request *request = &reading.request;
    char key[OBJECT_KEY_SIZE];
    for (size_t capacity = (size_t)entry->size_bytes + 1; capacity <= TIER_BACKUP_MAX_BYTES; capacity *= 2) {
        uint8_t *buffer = arena_reserve(&store->cli->arena, capacity);
        if (buffer == NULL || s3_get_whole(store->client, request, entry->key, buffer, capacity) != ERR_OK)
            return cli_out_of_memory();
        while (s3_is_running(request))
            client->turn(client);
        *bytes = slice_of(buffer, request->length);
        if (request->err != ERR_LIMIT)
            return request->err == ERR_OK;
    }
    return tier_problem(store, "The object %s is larger than 1 GiB.", tier_printable(entry->key, key));
}

bool tier_store_read_owner(struct tier_store *store, struct backup_owner *owner)
{
    char key[OBJECT_KEY_SIZE];
    struct slice text;
    snprintf(key, sizeof key, "%s" BACKUP_OWNER, store->settings.prefix);
    const struct s3_entry *entry = tier_store_find(store, key);
    *owner = (struct backup_owner){0};
    if (entry == NULL)
        return true;
    return tier_store_read(store, entry, &text) &&
           (backup_owner_parse(text, owner) || tier_problem(store, "The object %s is damaged.", key));
}

bool tier_store_read_times(struct tier_store *store, const struct s3_entry *const *manifests, int count,
                           int64_t *times_ms)
{
    struct tier_transfer transfers[TIER_WINDOW];
    struct arena scratch;
    arena_init(&scratch, store->cli->client.mem, SIZE_MAX);
    bool is_read = true;
    for (int first = 0; is_read && first < count; first += TIER_WINDOW) {
        int length = MIN(count - first, TIER_WINDOW);
        for (int i = 0; i < length; i++) {
            int64_t bytes = manifests[first + i]->size_bytes;
            transfers[i] = (struct tier_transfer){TIER_GET, manifests[first + i]->key, .may_be_refused = true,
                                                  .range = {0, bytes > 0 && bytes <= MANIFEST_MAX_BYTES ? bytes : 1}};
        }
        is_read = tier_store_transfer(store, transfers, length, &scratch);
        for (int i = 0; is_read && i < length; i++) {
            struct manifest manifest;
            enum err err = transfers[i].err;
            err = err != ERR_OK ? err : manifest_parse(transfers[i].bytes, &scratch, &manifest);
            times_ms[first + i] = err == ERR_OK && manifest.has_segment ? manifest.segment.event_timestamp_ms : -1;
            is_read = err != ERR_NO_MEMORY || cli_out_of_memory();
        }
        arena_reset(&scratch);
    }
    arena_fini(&scratch);
    return is_read;
}
