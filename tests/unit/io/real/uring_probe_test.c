/* Goal: whichever single operation of io_uring_register a kernel refuses, the machine opens, works, and names the call.
 * Method: a seccomp filter refuses each operation in turn, in a child process. */
#include "tests/support/refuse_call.h"
#include "tests/unit/io/reactor/turning.h"

#include <errno.h>
#include <liburing.h>
#include <sys/socket.h>
#include <sys/wait.h>

enum { OPERATIONS = 40, NO_SECCOMP = 77, STREAM_BYTES = 4 << 20 }; /* several times all receive buffers */

struct reader {
    struct io_receiver receiver;
    struct io_op sync;
    size_t received_bytes;
    bool is_stopped, is_synced;
};

/* The operations that the broker uses. With any other one, nothing is reported. */
static const char *const names[OPERATIONS] = {
    [IORING_REGISTER_ENABLE_RINGS] = "IORING_REGISTER_ENABLE_RINGS",
    [IORING_REGISTER_IOWQ_AFF] = "IORING_REGISTER_IOWQ_AFF",
    [IORING_REGISTER_IOWQ_MAX_WORKERS] = "IORING_REGISTER_IOWQ_MAX_WORKERS",
    [IORING_REGISTER_RING_FDS] = "IORING_REGISTER_RING_FDS",
    [IORING_REGISTER_PBUF_RING] = "IORING_REGISTER_PBUF_RING",
};

static uint8_t byte_at(size_t pos)
{
    return (uint8_t)(pos % 251);
}

static void reader_on_bytes(struct io_receiver *receiver, const uint8_t *data, size_t length, enum err err)
{
    struct reader *reader = CONTAINER_OF(receiver, struct reader, receiver);
    assert_int_equal(err, ERR_OK);
    for (size_t i = 0; i < length; i++, reader->received_bytes++)
        if (data[i] != byte_at(reader->received_bytes))
            fail_msg("byte %zu is wrong", reader->received_bytes);
}

static void reader_stopped(struct io_receiver *receiver)
{
    CONTAINER_OF(receiver, struct reader, receiver)->is_stopped = true;
}

static void reader_sync_done(struct io_op *op)
{
    assert_int_equal(op->err, ERR_OK);
    CONTAINER_OF(op, struct reader, sync)->is_synced = true;
}

static void expect_sockets_and_files_to_work(struct machine *machine, size_t stream_bytes)
{
    static uint8_t pattern[251 * 257];
    struct reader reader = {.receiver = {.on_bytes = reader_on_bytes, .stopped = reader_stopped},
                            .sync.done = reader_sync_done};
    FILE *file = tmpfile();
    int pair[2];
    for (size_t i = 0; i < sizeof pattern; i++)
        pattern[i] = byte_at(i);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    io_receive_start(machine_io(machine, 0), &reader.receiver, pair[0]);
    for (size_t sent = 0; reader.received_bytes < stream_bytes; machine_turn(machine, true)) {
        ssize_t result = write(pair[1], pattern + sent % 251, sizeof pattern - 251);
        sent += (size_t)MAX(result, 0);
    }
    io_receive_stop(machine_io(machine, 0), &reader.receiver);
    turning_until(machine, &reader.is_stopped);
    io_sync(machine_io(machine, 0), &reader.sync, fileno(file));
    turning_until(machine, &reader.is_synced);
}

static void expect_advice_to_silence(const char *report)
{
    char feature[32], probed[WHY_SIZE];
    const char *advice = strstr(report, "ringmain.io.without=");
    assert_true(advice != NULL && sscanf(advice, "ringmain.io.without=%31[a-z_]", feature) == 1);
    assert_true(machine_probe_io_uring(machine_features_named(feature), probed));
    assert_string_equal(probed, "");
}

static void open_despite_refusal(unsigned operation, unsigned error)
{
    struct machine *machine;
    char why[WHY_SIZE], probed[WHY_SIZE];
    if (!refuse_registration(operation, error))
        _exit(NO_SECCOMP);
    if (machine_open(&(struct machine_options){.memory_limit = 64 << 20}, &machine, why) != ERR_OK)
        fail_msg("%s", why);
    bool has_ring = machine_backend(machine) == MACHINE_IO_URING;
    const char *report = has_ring ? machine_refused_calls(machine) : machine_fallback_reason(machine);
    assert_int_equal(has_ring, operation != IORING_REGISTER_ENABLE_RINGS);
    assert_int_equal(machine_has_io_uring(probed), has_ring);
    assert_string_equal(probed, report == NULL ? "" : report);
    if (names[operation] == NULL) {
        assert_string_equal(probed, "");
    } else {
        assert_non_null(strstr(probed, names[operation]));
        assert_non_null(strstr(probed, strerror((int)error)));
        assert_null(strstr(probed, "too old"));
    }
    if (has_ring && report != NULL)
        expect_advice_to_silence(report);
    expect_sockets_and_files_to_work(machine, operation == IORING_REGISTER_PBUF_RING ? STREAM_BYTES : 1);
}

static void a_refused_registration_is_named_and_does_not_prevent_the_start(void **state)
{
    turning_need_io_uring();
    for (unsigned i = 0; i < 2 * OPERATIONS; i++) {
        int status = 0;
        fflush(NULL);
        pid_t child = fork();
        if (child == 0) {
            setenv("CMOCKA_TEST_ABORT", "1", 1);
            open_despite_refusal(i / 2, i % 2 == 0 ? EINVAL : EPERM);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        if (WIFEXITED(status) && WEXITSTATUS(status) == NO_SECCOMP)
            skip();
        if (status != 0)
            fail_msg("operation %u ended with the status %d", i / 2, status);
    }
}

static void a_feature_that_is_switched_off_is_not_reported(void **state)
{
    char why[WHY_SIZE];
    int status = 0;
    turning_need_io_uring();
    fflush(NULL);
    pid_t child = fork();
    if (child == 0 && !refuse_registration(IORING_REGISTER_PBUF_RING, EINVAL))
        _exit(NO_SECCOMP);
    if (child == 0)
        _exit(!machine_probe_io_uring(machine_features_named("buffer_ring"), why) || why[0] != '\0');
    assert_int_equal(waitpid(child, &status, 0), child);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_SECCOMP)
        skip();
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refused_registration_is_named_and_does_not_prevent_the_start),
        cmocka_unit_test(a_feature_that_is_switched_off_is_not_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
