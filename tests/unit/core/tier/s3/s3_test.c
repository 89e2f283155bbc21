/* The S3 client against the simulated store. */
#include "core/tier/s3/s3.h"

#include "io/sim/sim_store.h"
#include "tests/support/test.h"

#include <stdio.h>

#define SECOND_NS 1000000000LL

struct fixture {
    struct sim *sim;
    struct sim_node *node;
    struct io *io;
    struct s3_settings settings;
    struct s3_client *client;
};

struct call {
    struct s3_listing listing;
    int done_count, key_count;
    char why[WHY_SIZE], token[S3_KEY_SIZE], last_key[S3_KEY_SIZE];
    struct s3_client *closes;
};

static void call_done(struct s3_request *request)
{
    struct call *call = CONTAINER_OF(request, struct call, listing.request);
    const struct s3_page *page = &call->listing.page;
    call->done_count++;
    why_set(call->why, "%s", request->why);
    snprintf(call->token, sizeof call->token, "%s", page->next_token != NULL ? page->next_token : "");
    for (int i = 0; i < page->count; i++, call->key_count++) {
        assert_true(strcmp(call->last_key, page->entries[i].key) < 0);
        snprintf(call->last_key, sizeof call->last_key, "%s", page->entries[i].key);
    }
    s3_close(call->closes);
}

static struct s3_request *call_init(struct call *call)
{
    *call = (struct call){.listing.request = {.done = call_done, .priority = S3_PRIORITY_UPLOAD}};
    return &call->listing.request;
}

static int clock_warning_count;

static void count_clock_warnings(const struct sim *sim, int node, const char *line, size_t length)
{
    clock_warning_count += memmem(line, length, "clock differs", strlen("clock differs")) != NULL;
}

static void fixture_open(struct fixture *fixture, uint64_t seed)
{
    fixture->sim = sim_open(&(struct sim_options){.seed = seed, .print = count_clock_warnings});
    fixture->node = sim_node_open(fixture->sim, &(struct sim_node_options){0});
    sim_node_start(fixture->node, 0);
    fixture->io = sim_node_io(fixture->node, 0);
    fixture->settings = (struct s3_settings){.bucket = SIM_STORE_BUCKET,
                                             .prefix = "",
                                             .endpoint = SIM_STORE_ENDPOINT,
                                             .access_key_id = SIM_STORE_ACCESS_KEY,
                                             .secret_access_key = "hush"};
    fixture->client = s3_open(fixture->io, &fixture->settings);
}

static void fixture_close(struct fixture *fixture)
{
    s3_close(fixture->client);
    io_stop(fixture->io);
    sim_node_wake(fixture->node);
    sim_run_for(fixture->sim, 100 * SECOND_NS);
    assert_int_equal(sim_node_off(fixture->node).memory_bytes, 0);
    sim_close(fixture->sim);
}

static enum err fixture_wait(struct fixture *fixture, struct call *call, enum err started)
{
    assert_int_equal(started, ERR_OK);
    int before = call->done_count;
    sim_node_wake(fixture->node);
    while (s3_is_running(&call->listing.request))
        assert_true(sim_step(fixture->sim));
    assert_int_equal(call->done_count, before + 1);
    return call->listing.request.err;
}

static enum err fixture_put(struct fixture *fixture, struct call *call, const char *key, const char *text)
{
    return fixture_wait(fixture, call, s3_put(fixture->client, call_init(call), key, slice_from_string(text)));
}

static void objects_are_written_read_and_deleted(void **state)
{
    struct fixture f;
    struct call call;
    char buffer[8];
    const struct s3_request *request = &call.listing.request;
    fixture_open(&f, 1);
    assert_int_equal(fixture_put(&f, &call, "a b+c=&/d", "0123456789"), ERR_OK);
    assert_true(slice_equal_string(sim_store_get(f.sim, "a b+c=&/d"), "0123456789"));
    assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, call_init(&call), "a b+c=&/d", 7, buffer, 8)), ERR_OK);
    assert_true(request->length == 3 && request->object_bytes == 10 && memcmp(buffer, "789", 3) == 0);
    assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, call_init(&call), "a b+c=&/d", 10, buffer, 8)),
                     ERR_CORRUPT);
    assert_int_equal(fixture_wait(&f, &call, s3_get_whole(f.client, call_init(&call), "a b+c=&/d", buffer, 8)),
                     ERR_LIMIT);
    assert_int_equal(request->object_bytes, 10);
    for (int i = 0; i < 2; i++)
        assert_int_equal(fixture_wait(&f, &call, s3_delete(f.client, call_init(&call), "a b+c=&/d")), ERR_OK);
    assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, call_init(&call), "a b+c=&/d", 0, buffer, 8)),
                     ERR_NOT_FOUND);
    fixture_close(&f);
}

static void a_failing_store_never_yields_wrong_bytes(void **state)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct fixture f;
        struct call call;
        char buffer[4];
        fixture_open(&f, seed);
        *sim_store_faults(f.sim) = (struct sim_store_faults){
            .error_ppm = 200000, .stall_ppm = 100000, .lost_response_ppm = 200000, .ignored_range_ppm = 300000};
        call_init(&call)->retry_ms = 3600000;
        struct s3_request *request = &call.listing.request;
        assert_int_equal(fixture_wait(&f, &call, s3_put(f.client, request, "k", SLICE_LITERAL("0123456789"))), ERR_OK);
        for (int pos = 0; pos < 10; pos += 3) {
            assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, request, "k", pos, buffer, 4)), ERR_OK);
            assert_int_equal(request->length, MIN(4, 10 - (size_t)pos));
            assert_memory_equal(buffer, &"0123456789"[pos], request -> length);
        }
        fixture_close(&f);
    }
}

static void a_store_that_is_down_fails_a_request_after_its_retries(void **state)
{
    struct fixture f;
    struct call call;
    fixture_open(&f, 1);
    sim_store_faults(f.sim)->is_down = true;
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_REFUSED);
    assert_in_range(sim_now_ns(f.sim), 25 * SECOND_NS, 31 * SECOND_NS);
    assert_non_null(strstr(call.why, "unavailable"));
    fixture_close(&f);
}

static void a_wrong_clock_is_corrected_and_wrong_settings_are_named(void **state)
{
    struct fixture f;
    struct call call;
    fixture_open(&f, 1);
    sim_node_jump_clock(f.node, -20 * 60 * 1000);
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_OK);
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_OK);
    assert_int_equal(clock_warning_count, 1);
    sim_node_jump_clock(f.node, 20 * 60 * 1000);
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_OK);
    assert_int_equal(clock_warning_count, 1);
    f.settings.bucket = "other";
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_INVALID);
    assert_string_equal(call.why, "the bucket other does not exist");
    s3_close(f.client);
    f.settings.access_key_id = "other";
    f.client = s3_open(f.io, &f.settings);
    assert_int_equal(fixture_put(&f, &call, "k", "v"), ERR_AUTHENTICATION);
    assert_true(strstr(call.why, "access key id is unknown") != NULL && strstr(call.why, "hush") == NULL);
    fixture_close(&f);
}

static void write_keys(struct fixture *fixture, const char *id)
{
    char text[128];
    int length = snprintf(text, sizeof text, "aws.access.key.id=%s\naws.secret.access.key=hush\n", id);
    assert_int_equal(fs_write_file(io_fs(fixture->io), "/keys", text, (size_t)length), ERR_OK);
}

/* The request that starts a renewal is still signed with the old keys, so this returns the result of the next one. */
static enum err put_after(struct fixture *fixture, int seconds)
{
    struct call call;
    sim_run_for(fixture->sim, seconds * SECOND_NS);
    fixture_put(fixture, &call, "k", "v");
    sim_run_for(fixture->sim, SECOND_NS);
    return fixture_put(fixture, &call, "k", "v");
}

static void a_credentials_file_is_read_every_minute_and_its_keys_outlast_it(void **state)
{
    struct fixture f;
    fixture_open(&f, 1);
    f.settings.access_key_id = f.settings.secret_access_key = NULL;
    f.settings.credentials_file = "/keys";
    write_keys(&f, SIM_STORE_ACCESS_KEY);
    assert_int_equal(put_after(&f, 0), ERR_OK);
    write_keys(&f, "unknown");
    assert_int_equal(put_after(&f, 50), ERR_OK);
    assert_int_equal(put_after(&f, 10), ERR_AUTHENTICATION);
    write_keys(&f, SIM_STORE_ACCESS_KEY); /* rejected keys are replaced without waiting for the minute */
    assert_int_equal(put_after(&f, 1), ERR_OK);
    assert_int_equal(fs_unlink(io_fs(f.io), "/keys"), ERR_OK);
    assert_int_equal(put_after(&f, 61), ERR_OK);
    fixture_close(&f);
}

static void a_credentials_file_may_be_saved_by_windows(void **state)
{
    static const char text[] = "\xef\xbb\xbf"
                               "aws.access.key.id=" SIM_STORE_ACCESS_KEY "\r\naws.secret.access.key=hush\r\n";
    struct fixture f;
    fixture_open(&f, 1);
    f.settings.access_key_id = f.settings.secret_access_key = NULL;
    f.settings.credentials_file = "/keys";
    assert_int_equal(fs_write_file(io_fs(f.io), "/keys", text, strlen(text)), ERR_OK);
    assert_int_equal(put_after(&f, 0), ERR_OK);
    fixture_close(&f);
}

static char *environment_with_shared_file(const char *name)
{
    if (strcmp(name, "AWS_EC2_METADATA_DISABLED") == 0)
        return (char *)"true";
    return strcmp(name, "AWS_SHARED_CREDENTIALS_FILE") == 0 ? (char *)"/keys" : NULL;
}

static enum err put_with_shared_file(const char *text, struct call *call)
{
    struct fixture f;
    fixture_open(&f, 1);
    f.settings.access_key_id = f.settings.secret_access_key = NULL;
    f.settings.environment = environment_with_shared_file;
    assert_int_equal(fs_write_file(io_fs(f.io), "/keys", text, strlen(text)), ERR_OK);
    call_init(call);
    enum err err = fixture_put(&f, call, "k", "v");
    fixture_close(&f);
    return err;
}

static void a_shared_file_is_read_as_people_write_it_or_named_as_the_cause(void **state)
{
    static const char *const texts[] = {
        "[default]\nAWS_ACCESS_KEY_ID = " SIM_STORE_ACCESS_KEY "\nAWS_SECRET_ACCESS_KEY = hush\n",
        "[default]\naws_access_key_id: " SIM_STORE_ACCESS_KEY "\naws_secret_access_key:hush",
        "# keys\r[default]\raws_access_key_id=" SIM_STORE_ACCESS_KEY "\raws_secret_access_key=hush\r"};
    struct call call;
    for (size_t i = 0; i < COUNT_OF(texts); i++)
        assert_int_equal(put_with_shared_file(texts[i], &call), ERR_OK);
    assert_int_not_equal(put_with_shared_file("[default]\naws_access_key=a\naws_secret_access_key=b\n", &call), ERR_OK);
    assert_non_null(strstr(call.why, "the shared credentials file lacks aws_access_key_id"));
}

static void a_listing_has_every_key_of_its_prefix_once(void **state)
{
    struct fixture f;
    struct call call;
    char key[64];
    fixture_open(&f, 1);
    for (int i = 0; i < 2600; i++) {
        snprintf(key, sizeof key, "%s/%04d&", i < 2500 ? "a +=" : "b", i);
        sim_store_put(f.sim, key, SLICE_LITERAL("v"));
    }
    call_init(&call);
    do
        assert_int_equal(
            fixture_wait(&f, &call,
                         s3_list(f.client, &call.listing, "a +=/", call.token[0] != '\0' ? call.token : NULL)),
            ERR_OK);
    while (call.token[0] != '\0');
    assert_int_equal(call.key_count, 2500);
    assert_string_equal(call.last_key, "a +=/2499&");
    fixture_close(&f);
}

static void a_file_is_stored_only_with_its_checksum(void **state)
{
    struct fixture f;
    struct call call;
    struct s3_file_body body = {.pos = 2, .length = 3};
    fixture_open(&f, 1);
    assert_int_equal(fs_write_file(io_fs(f.io), "/segment", "0123456", 7), ERR_OK);
    assert_int_equal(io_open_now(f.io, "/segment", FS_READ, &body.file), ERR_OK);
    s3_digest_init(&body.digest, S3_CHECKSUM_CRC32C);
    s3_digest_add(&body.digest, "23", 2);
    assert_int_equal(fixture_wait(&f, &call, s3_put_file(f.client, call_init(&call), "k", &body)), ERR_CORRUPT);
    assert_int_equal(sim_store_count(f.sim), 0);
    s3_digest_add(&body.digest, "4", 1);
    assert_int_equal(fixture_wait(&f, &call, s3_put_file(f.client, call_init(&call), "k", &body)), ERR_OK);
    assert_true(slice_equal_string(sim_store_get(f.sim, "k"), "234"));
    io_close_now(f.io, body.file);
    fixture_close(&f);
}

static void paced_uploads_do_not_delay_a_read(void **state)
{
    static struct call uploads[40];
    struct fixture f;
    struct call call;
    char buffer[4];
    fixture_open(&f, 1);
    sim_store_put(f.sim, "old", SLICE_LITERAL("v"));
    s3_set_upload_rate(f.io, 10);
    int64_t start_ns = sim_now_ns(f.sim);
    for (size_t i = 0; i < COUNT_OF(uploads); i++)
        assert_int_equal(s3_put(f.client, call_init(&uploads[i]), "k", SLICE_LITERAL("0123456789")), ERR_OK);
    call_init(&call)->priority = S3_PRIORITY_READ;
    assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, &call.listing.request, "old", 0, buffer, 4)), ERR_OK);
    assert_true(sim_now_ns(f.sim) - start_ns < SECOND_NS / 10);
    s3_cancel(&uploads[39].listing.request);
    sim_run_for(f.sim, 20 * SECOND_NS);
    assert_in_range(sim_store_stats(f.sim)->puts, 19, 20);
    sim_run_for(f.sim, 30 * SECOND_NS);
    for (size_t i = 0; i < COUNT_OF(uploads); i++)
        assert_int_equal(uploads[i].done_count, i < 39);
    fixture_close(&f);
}

static void a_callback_may_close_the_client(void **state)
{
    for (int has_keys = 0; has_keys < 2; has_keys++) {
        struct fixture f;
        struct call first, second;
        fixture_open(&f, 1);
        f.settings.access_key_id = has_keys ? SIM_STORE_ACCESS_KEY : NULL;
        assert_int_equal(s3_delete(f.client, call_init(&first), "k"), ERR_OK);
        assert_int_equal(s3_delete(f.client, call_init(&second), "k"), ERR_OK);
        first.closes = second.closes = f.client;
        f.client = NULL;
        sim_node_wake(f.node);
        sim_run_for(f.sim, 60 * SECOND_NS);
        assert_int_equal(first.done_count + second.done_count, 1);
        fixture_close(&f);
    }
}

static void a_failed_allocation_is_retried_or_reported(void **state)
{
    for (uint64_t n = 1; n < 12; n++) {
        struct fixture f;
        struct call call;
        fixture_open(&f, n);
        sim_store_put(f.sim, "k", SLICE_LITERAL("v"));
        sim_node_fail_allocation(f.node, n, false);
        call_init(&call);
        enum err err = s3_list(f.client, &call.listing, "", "k");
        err = err == ERR_OK ? fixture_wait(&f, &call, err) : err;
        assert_true(err == ERR_NO_MEMORY || (err == ERR_OK && call.key_count == 1));
        fixture_close(&f);
    }
}

static void a_read_only_client_sends_no_put_or_delete(void **state)
{
    struct fixture f;
    struct call call;
    char buffer[8];
    fixture_open(&f, 1);
    assert_int_equal(fixture_put(&f, &call, "k", "old"), ERR_OK);
    f.settings.is_read_only = true;
    assert_int_equal(fixture_put(&f, &call, "k", "new"), ERR_ACCESS);
    assert_int_equal(fixture_wait(&f, &call, s3_delete(f.client, call_init(&call), "k")), ERR_ACCESS);
    assert_non_null(strstr(call.why, "ringmain.tier.read.only"));
    assert_int_equal(fixture_wait(&f, &call, s3_get_whole(f.client, call_init(&call), "k", buffer, 8)), ERR_OK);
    assert_memory_equal(buffer, "old", 3);
    fixture_close(&f);
}

static void a_denied_get_is_told_from_a_missing_or_archived_object(void **state)
{
    struct fixture f;
    struct call call;
    char buffer[8];
    fixture_open(&f, 1);
    assert_int_equal(fixture_put(&f, &call, "key", "text"), ERR_OK);
    *sim_store_faults(f.sim) = (struct sim_store_faults){.denies_missing = true, .get_refusal = "AccessDenied"};
    assert_int_equal(fixture_wait(&f, &call, s3_get_whole(f.client, call_init(&call), "k", buffer, 8)), ERR_NOT_FOUND);
    assert_int_equal(fixture_wait(&f, &call, s3_get(f.client, call_init(&call), "z", 0, buffer, 8)), ERR_NOT_FOUND);
    assert_int_equal(fixture_wait(&f, &call, s3_get_whole(f.client, call_init(&call), "key", buffer, 8)), ERR_ACCESS);
    assert_non_null(strstr(call.why, "s3:GetObject"));
    sim_store_faults(f.sim)->get_refusal = "InvalidObjectState";
    assert_int_equal(fixture_wait(&f, &call, s3_get_whole(f.client, call_init(&call), "key", buffer, 8)), ERR_ACCESS);
    assert_true(strstr(call.why, "is archived") != NULL && strstr(call.why, "s3:GetObject") == NULL);
    fixture_close(&f);
}

static void more_denied_gets_than_slots_end_and_can_be_canceled(void **state)
{
    static struct call calls[40];
    char buffer[8];
    for (int finished = 0; finished < (int)COUNT_OF(calls); finished += 13) {
        struct fixture f;
        fixture_open(&f, 1);
        sim_store_faults(f.sim)->denies_missing = true;
        for (size_t i = 0; i < COUNT_OF(calls); i++)
            assert_int_equal(s3_get_whole(f.client, call_init(&calls[i]), "k", buffer, 8), ERR_OK);
        assert_int_equal(fixture_wait(&f, &calls[finished], ERR_OK), ERR_NOT_FOUND);
        fixture_close(&f);
    }
}

static const char *placeholder_name;

static char *environment_with_placeholder(const char *name)
{
    static char placeholder[] = "${SECRET}", key[] = SIM_STORE_ACCESS_KEY;
    if (strcmp(name, placeholder_name) == 0)
        return placeholder;
    return strcmp(name, "AWS_ACCESS_KEY_ID") == 0 || strcmp(name, "AWS_SECRET_ACCESS_KEY") == 0 ? key : NULL;
}

static void a_placeholder_in_the_environment_is_not_sent(void **state)
{
    static const char *const names[] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"};
    for (size_t i = 0; i < COUNT_OF(names); i++) {
        struct fixture f;
        struct call call;
        fixture_open(&f, 1);
        placeholder_name = names[i];
        f.settings.access_key_id = f.settings.secret_access_key = NULL;
        f.settings.environment = environment_with_placeholder;
        assert_int_not_equal(fixture_put(&f, &call, "key", "text"), ERR_OK);
        assert_true(strstr(call.why, names[i]) != NULL && strstr(call.why, "placeholder") != NULL);
        assert_int_equal(sim_store_stats(f.sim)->puts, 0);
        fixture_close(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(objects_are_written_read_and_deleted),
        cmocka_unit_test(a_failing_store_never_yields_wrong_bytes),
        cmocka_unit_test(a_store_that_is_down_fails_a_request_after_its_retries),
        cmocka_unit_test(a_wrong_clock_is_corrected_and_wrong_settings_are_named),
        cmocka_unit_test(a_credentials_file_is_read_every_minute_and_its_keys_outlast_it),
        cmocka_unit_test(a_credentials_file_may_be_saved_by_windows),
        cmocka_unit_test(a_shared_file_is_read_as_people_write_it_or_named_as_the_cause),
        cmocka_unit_test(a_listing_has_every_key_of_its_prefix_once),
        cmocka_unit_test(a_file_is_stored_only_with_its_checksum),
        cmocka_unit_test(paced_uploads_do_not_delay_a_read),
        cmocka_unit_test(a_read_only_client_sends_no_put_or_delete),
        cmocka_unit_test(a_denied_get_is_told_from_a_missing_or_archived_object),
        cmocka_unit_test(more_denied_gets_than_slots_end_and_can_be_canceled),
        cmocka_unit_test(a_callback_may_close_the_client),
        cmocka_unit_test(a_failed_allocation_is_retried_or_reported),
        cmocka_unit_test(a_placeholder_in_the_environment_is_not_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
