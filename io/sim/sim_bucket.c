#include "io/sim/sim_bucket.h"

#include "io/base/page.h"
#include "io/sim/sim_inner.h"
#include "io/base/duration.h"
#include "io/base/prefix.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { SIM_BUCKET_KEY_SIZE = 1025, SIM_BUCKET_PAGE_KEYS = 1000, SIM_BUCKET_SKEW_MS = 15 * 60 * 1000 };

static int64_t sim_bucket_wall_ms(const struct sim_store *store)
{
    return store->sim->wall_ms + store->sim->now_ns / NS_PER_MS;
}

/* ---- objects ---- */

/* The index of the first key that is not below this one. */
static int sim_bucket_search(const struct sim_store *store, const char *key)
{
    int low = 0, high = store->count;
    while (low < high) {
        int middle = (low + high) / 2;
        if (strcmp(store->objects[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct sim_object *sim_bucket_find(const struct sim_store *store, const char *key)
{
    int at = sim_bucket_search(store, key);
    return at < store->count && strcmp(store->objects[at].key, key) == 0 ? &store->objects[at] : NULL;
}

static void *sim_bucket_copy(const void *data, size_t length)
{
    void *copy = sim_new(length + 1);
    return length == 0 ? copy : memcpy(copy, data, length);
}

int sim_store_count(struct sim *sim)
{
    return sim_store_of(sim)->count;
}

const char *sim_store_key(struct sim *sim, int index)
{
    ASSERT(index >= 0 && index < sim_store_count(sim));
    return sim->store->objects[index].key;
}

struct slice sim_store_get(struct sim *sim, const char *key)
{
    const struct sim_object *object = sim_bucket_find(sim_store_of(sim), key);
    return object == NULL ? SLICE_NULL : slice_of(object->data, object->length);
}

void sim_store_put(struct sim *sim, const char *key, struct slice bytes)
{
    struct sim_store *store = sim_store_of(sim);
    struct sim_object object = {sim_bucket_copy(key, strlen(key)), sim_bucket_copy(bytes.data, bytes.length),
                                bytes.length, sim_bucket_wall_ms(store)};
    sim_store_delete(sim, object.key);
    if (store->count == store->capacity) {
        store->capacity = 2 * store->capacity + 16;
        store->objects = sim_grow(store->objects, (size_t)store->capacity * sizeof object);
    }
    int at = sim_bucket_search(store, object.key);
    memmove(store->objects + at + 1, store->objects + at, (size_t)(store->count++ - at) * sizeof object);
    store->objects[at] = object;
}

void sim_store_delete(struct sim *sim, const char *key)
{
    struct sim_store *store = sim_store_of(sim);
    struct sim_object *object = sim_bucket_find(store, key);
    if (object == NULL)
        return;
    free(object->key);
    free(object->data);
    store->count--;
    memmove(object, object + 1, (size_t)(store->objects + store->count - object) * sizeof *object);
}

/* ---- requests ---- */

static const char *sim_bucket_after(const char *text, const char *marker)
{
    const char *found = strstr(text, marker);
    return found == NULL ? NULL : found + strlen(marker);
}

/* Up to the end of the path or of the query parameter. NULL gives an empty text. */
static void sim_bucket_decode(const char *text, char decoded[SIM_BUCKET_KEY_SIZE])
{
    size_t length = 0;
    for (; text != NULL && strchr("?&", *text) == NULL; text += *text == '%' ? 3 : 1) {
        ASSERT(length + 1 < SIM_BUCKET_KEY_SIZE);
        decoded[length++] = (char)(*text == '%' ? strtol((char[]){text[1], text[2], '\0'}, NULL, 16) : *text);
    }
    decoded[length] = '\0';
}

void sim_bucket_refuse(struct sim_bucket_request *request, int status, const char *code)
{
    struct io_http_response *response = &request->response;
    response->status = status;
    response->length = (size_t)snprintf((char *)response->error_body, sizeof response->error_body,
                                        "<Error><Code>%s</Code><Message>simulated</Message></Error>", code);
}

static bool sim_bucket_has_checksum_error(const struct sim_bucket_request *request)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    static uint32_t table[256];
    const char *text = sim_bucket_after(request->headers, "\nx-amz-checksum-crc32c: ");
    if (text == NULL)
        return false;
    for (uint32_t i = table[1] == 0 ? 0 : 256; i < 256; i++) {
        table[i] = i;
        for (int bit = 0; bit < 8; bit++)
            table[i] = table[i] >> 1 ^ (table[i] & 1 ? 0x82f63b78 : 0);
    }
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < request->body_bytes; i++)
        crc = crc >> 8 ^ table[(crc ^ request->body[i]) & 0xff];
    uint64_t bits = (uint64_t)(uint32_t)~crc << 4;
    for (int i = 0; i < 6; i++)
        if (text[i] != digits[bits >> (30 - 6 * i) & 63])
            return true;
    return false;
}

static bool sim_bucket_admits(const struct sim_store *store, struct sim_bucket_request *request)
{
    const char *date = sim_bucket_after(request->headers, "\nx-amz-date: ");
    struct tm signed_at = {0};
    if (strstr(request->headers, "Credential=" SIM_STORE_ACCESS_KEY "/") == NULL)
        sim_bucket_refuse(request, 403, "InvalidAccessKeyId");
    else if (date == NULL || strptime(date, "%Y%m%dT%H%M%SZ", &signed_at) == NULL ||
             llabs(timegm(&signed_at) * 1000LL - sim_bucket_wall_ms(store)) > SIM_BUCKET_SKEW_MS)
        sim_bucket_refuse(request, 403, "RequestTimeTooSkewed");
    else if (sim_bucket_after(request->url, SIM_STORE_ENDPOINT "/" SIM_STORE_BUCKET "/") == NULL)
        sim_bucket_refuse(request, 404, "NoSuchBucket");
    else if (sim_bucket_has_checksum_error(request))
        sim_bucket_refuse(request, 400, "BadDigest");
    return request->response.status == 0;
}

static void sim_bucket_get(struct sim_store *store, struct sim_bucket_request *request, const char *key)
{
    struct io_http_response *response = &request->response;
    const struct sim_object *object = sim_bucket_find(store, key);
    store->stats.gets++;
    const char *denial = object != NULL                 ? store->faults.get_refusal
                         : store->faults.denies_missing ? "AccessDenied"
                                                        : NULL;
    if (object == NULL || denial != NULL) {
        sim_bucket_refuse(request, denial != NULL ? 403 : 404, denial != NULL ? denial : "NoSuchKey");
        return;
    }
    const char *range = request->ignores_range ? NULL : sim_bucket_after(request->headers, "\nrange: bytes=");
    size_t pos = 0, end = object->length;
    if (range != NULL) {
        char *dash;
        pos = strtoull(range, &dash, 10);
        end = MIN(end, strtoull(dash + 1, NULL, 10) + 1);
        if (pos >= end) {
            sim_bucket_refuse(request, 416, "InvalidRange");
            return;
        }
        response->status = 206;
        response->range_pos = (int64_t)pos;
        response->object_bytes = (int64_t)object->length;
    }
    request->content = sim_bucket_copy(object->data + pos, end - pos);
    response->content_length = (int64_t)(end - pos);
    store->stats.get_bytes += end - pos;
}

static void sim_bucket_add_key(struct page *page, const char *key)
{
    for (; *key != '\0'; key++) {
        if (strchr("<>&\r", *key) != NULL)
            page_add(page, "&#%d;", *key);
        else
            page_add(page, "%c", *key);
    }
}

/* The continuation token is the first key of the next page. */
static void sim_bucket_add_page(const struct sim_store *store, const char *url, struct page *page)
{
    char prefix[SIM_BUCKET_KEY_SIZE], token[SIM_BUCKET_KEY_SIZE], modified[32];
    sim_bucket_decode(sim_bucket_after(url, "&prefix="), prefix);
    sim_bucket_decode(sim_bucket_after(url, "continuation-token="), token);
    int left = store->faults.page_keys > 0 ? store->faults.page_keys : SIM_BUCKET_PAGE_KEYS;
    page_add(page, "<ListBucketResult>");
    for (int i = sim_bucket_search(store, token[0] != '\0' ? token : prefix);
         i < store->count && string_starts_with(store->objects[i].key, prefix); i++) {
        const struct sim_object *object = &store->objects[i];
        if (left-- == 0) {
            page_add(page, "<IsTruncated>true</IsTruncated><NextContinuationToken>");
            sim_bucket_add_key(page, object->key);
            page_add(page, "</NextContinuationToken></ListBucketResult>");
            return;
        }
        struct tm parts;
        strftime(modified, sizeof modified, "%FT%T.000Z", gmtime_r(&(time_t){object->modified_ms / 1000}, &parts));
        page_add(page, "<Contents><Key>");
        sim_bucket_add_key(page, object->key);
        page_add(page, "</Key><LastModified>%s</LastModified><Size>%zu</Size></Contents>", modified, object->length);
    }
    page_add(page, "<IsTruncated>false</IsTruncated></ListBucketResult>");
}

static void sim_bucket_list(struct sim_store *store, struct sim_bucket_request *request)
{
    struct page page = {0};
    sim_bucket_add_page(store, request->url, &page);
    page = (struct page){.text = sim_new(page.length + 1), .capacity = page.length + 1};
    sim_bucket_add_page(store, request->url, &page);
    request->content = (uint8_t *)page.text;
    request->response.content_length = (int64_t)page.length;
    store->stats.lists++;
}

void sim_bucket_serve(struct sim_store *store, struct sim_bucket_request *request)
{
    request->response.date_ms = sim_bucket_wall_ms(store) / 1000 * 1000;
    if (!sim_bucket_admits(store, request))
        return;
    char key[SIM_BUCKET_KEY_SIZE];
    sim_bucket_decode(request->url + strlen(SIM_STORE_ENDPOINT "/" SIM_STORE_BUCKET "/"), key);
    const char *denied = store->faults.denied_prefix;
    if (request->method == IO_HTTP_PUT && denied != NULL && sim_bucket_after(key, denied) != NULL) {
        sim_bucket_refuse(request, 403, "AccessDenied");
        return;
    }
    if (store->watch != NULL)
        store->watch->before(store->watch, request->node, request->method, key);
    sim_note_bytes(store->sim, request->method, key, strlen(key));
    request->response.status = 200;
    request->response.content_length = 0;
    if (request->method == IO_HTTP_PUT) {
        sim_store_put(store->sim, key, slice_of(request->body, request->body_bytes));
        request->response.has_etag = true;
        store->stats.puts++;
        store->stats.put_bytes += request->body_bytes;
    } else if (request->method == IO_HTTP_DELETE) {
        sim_store_delete(store->sim, key);
        request->response.status = 204;
        store->stats.deletes++;
    } else if (key[0] == '\0') {
        sim_bucket_list(store, request);
    } else {
        sim_bucket_get(store, request, key);
    }
}
