/* Goal: the fallback to epoll happens when it should, and that backend copes with missing system calls, hung files and
 * the pitfalls of epoll. What both backends promise is in tests/unit/io/reactor, which runs on each.
 * Method: seccomp filters make calls fail or hang, in a child process. */
#include "tests/support/refuse_call.h"
#include "tests/unit/io/reactor/turning.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

static struct machine *machine;
static struct io *io;

struct waited {
    struct io_op op;
    struct io_send send;
    struct io_timer timer;
    bool is_done;
};

static void op_done(struct io_op *op)
{
    CONTAINER_OF(op, struct waited, op)->is_done = true;
}

static void send_done(struct io_send *send)
{
    CONTAINER_OF(send, struct waited, send)->is_done = true;
}

static void timer_done(struct io_timer *timer)
{
    CONTAINER_OF(timer, struct waited, timer)->is_done = true;
}

static struct io_op *op_of(struct waited *waited)
{
    *waited = (struct waited){.op.done = op_done};
    return &waited->op;
}

static enum err await(struct waited *waited)
{
    turning_until(machine, &waited->is_done);
    return waited->op.err;
}

/* Returns the number of turns that it took. */
static uint64_t sleep_for(int64_t ns)
{
    struct waited waited = {.timer.fire = timer_done};
    uint64_t before = io_stats(io)->turns;
    assert_int_equal(io_timer_start(io, &waited.timer, io_now_ns(io) + ns), ERR_OK);
    await(&waited);
    return io_stats(io)->turns - before;
}

static void open_machine(enum machine_backend backend)
{
    char why[WHY_SIZE];
    const struct machine_options options = {
        .memory_limit = (size_t)64 << 20, .backend = backend, .transport = MACHINE_ZERO_COPY};
    if (machine_open(&options, &machine, why) != ERR_OK)
        fail_msg("%s", why);
    io = machine_io(machine, 0);
}

static int temporary_file(void)
{
    FILE *file = tmpfile();
    assert_non_null(file);
    return fileno(file);
}

static void in_child(void (*body)(void))
{
    enum { NO_SECCOMP = 77 };
    int status = 0;
    fflush(NULL);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        setenv("CMOCKA_TEST_ABORT", "1", 1);
        if (!refuse_call(SYS_epoll_pwait2, ENOSYS))
            _exit(NO_SECCOMP);
        body();
        machine_close(machine);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_SECCOMP)
        skip();
    assert_int_equal(status, 0);
}

/* ---- the choice -------------------------------------------------------------------------------------------------- */

static const struct refusal {
    unsigned call, error;
    const char *words;
} * refusal;

static void fall_back(void)
{
    char why[WHY_SIZE];
    assert_true(refuse_call(refusal->call, refusal->error));
    assert_false(machine_has_io_uring(why));
    open_machine(MACHINE_AUTO);
    assert_int_equal(machine_backend(machine), MACHINE_EPOLL);
    assert_true(io_stats(io)->uses_epoll);
    assert_non_null(strstr(machine_fallback_reason(machine), refusal->words));
    sleep_for(1000);
}

static void auto_uses_epoll_and_says_why_where_a_ring_is_refused(void **state)
{
    static const struct refusal refusals[] = {
        {SYS_io_uring_setup, EPERM, "seccomp"},          {SYS_io_uring_setup, EACCES, "not permitted"},
        {SYS_io_uring_setup, ENOSYS, "CONFIG_IO_URING"}, {SYS_io_uring_setup, EINVAL, "too old"},
        {SYS_io_uring_setup, ENOMEM, "ulimit -l"},       {SYS_io_uring_enter, EPERM, "io_uring"},
        {SYS_io_uring_register, EPERM, "io_uring"}};
    for (refusal = refusals; refusal < refusals + COUNT_OF(refusals); refusal++)
        in_child(fall_back);
}

/* CI fails if this is skipped, so its other tests cannot fall back to epoll unnoticed. */
static void auto_prefers_io_uring(void **state)
{
    turning_need_io_uring();
    open_machine(MACHINE_AUTO);
    assert_int_equal(machine_backend(machine), MACHINE_IO_URING);
    machine_close(machine);
}

static void choosing_epoll_is_no_fallback(void **state)
{
    open_machine(MACHINE_EPOLL);
    assert_null(machine_fallback_reason(machine));
    assert_non_null(strstr(machine_features(machine), "backend=epoll"));
    assert_non_null(strstr(machine_features(machine), "transport=splice"));
    machine_close(machine);
}

/* ---- files ------------------------------------------------------------------------------------------------------- */

static _Alignas(IO_DIRECT_BYTES) uint8_t written[64 * 1024];

static void expect_file_to_be_sent(int file, bool is_hot)
{
    static uint8_t received[sizeof written];
    int pair[2];
    struct io_piece piece = {.file = file, .length = sizeof written, .hot = is_hot};
    struct waited waited = {.send = {.done = send_done, .pieces = &piece, .count = 1}};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    io_send(io, &waited.send, pair[0]);
    await(&waited);
    assert_int_equal(waited.send.err, ERR_OK);
    assert_int_equal(recv(pair[1], received, sizeof received, MSG_WAITALL), sizeof received);
    assert_memory_equal(received, written, sizeof written);
}

static void work_without_newer_calls(void)
{
    static const unsigned missing[] = {SYS_preadv2, SYS_pwritev2, SYS_splice, SYS_sync_file_range};
    struct waited waited;
    int file = temporary_file();
    for (size_t i = 0; i < COUNT_OF(missing); i++)
        assert_true(refuse_call(missing[i], ENOSYS));
    for (size_t i = 0; i < sizeof written; i++)
        written[i] = (uint8_t)(i % 251);
    open_machine(MACHINE_EPOLL);
    io_write_durable(io, op_of(&waited), file, written, sizeof written, 0);
    assert_int_equal(await(&waited), ERR_OK);
    io_writeback(io, op_of(&waited), file, 0, sizeof written);
    assert_int_equal(await(&waited), ERR_OK);
    expect_file_to_be_sent(file, true);
    assert_int_equal(io_stats(io)->sendfile_bytes, sizeof written);
    expect_file_to_be_sent(file, false);
    assert_int_equal(io_stats(io)->cold_reads, 1);
}

static void files_are_written_and_sent_without_newer_system_calls(void **state)
{
    in_child(work_without_newer_calls);
}

static void read_without_memory(void)
{
    struct waited waited;
    size_t got = 0;
    int file = temporary_file();
    assert_true(refuse_call(SYS_preadv2, ENOMEM));
    open_machine(MACHINE_EPOLL);
    io_write_durable(io, op_of(&waited), file, written, sizeof written, 0);
    assert_int_equal(await(&waited), ERR_OK);
    assert_int_equal(io_read_now(io, file, written, sizeof written, 0, &got), ERR_AGAIN);
    expect_file_to_be_sent(file, false);
}

static void enomem_from_a_read_that_must_not_wait_means_that_the_bytes_are_cold(void **state)
{
    in_child(read_without_memory);
}

static void fail_to_flush(void)
{
    struct waited waited;
    int file = temporary_file();
    assert_true(refuse_call(SYS_pwritev2, ENOSYS) && refuse_call(SYS_fdatasync, EIO));
    open_machine(MACHINE_EPOLL);
    io_write_durable(io, op_of(&waited), file, written, sizeof written, 0);
    assert_int_equal(await(&waited), ERR_IO);
    io_sync(io, op_of(&waited), file);
    assert_int_equal(await(&waited), ERR_IO);
}

static void a_failed_fdatasync_fails_a_sync_and_a_durable_write_without_rwf_dsync(void **state)
{
    in_child(fail_to_flush);
}

static void work_without_threads(void)
{
    struct waited waited;
    int file = temporary_file();
    open_machine(MACHINE_EPOLL);
    assert_true(refuse_call(SYS_clone3, EAGAIN) && refuse_call(SYS_clone, EAGAIN));
    io_write_durable(io, op_of(&waited), file, written, sizeof written, 0);
    assert_false(waited.is_done);
    assert_int_equal(await(&waited), ERR_OK);
    io_read(io, op_of(&waited), file, written, sizeof written, 1);
    assert_false(waited.is_done);
    assert_int_equal(await(&waited), ERR_OK);
    assert_int_equal(waited.op.result, sizeof written - 1);
}

static void files_work_when_no_thread_can_be_started(void **state)
{
    in_child(work_without_threads);
}

/* The call hangs for this file until the descriptor that is returned is closed, and then fails with ENOSYS. */
static int hang_call(unsigned number, int file)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned)file, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = COUNT_OF(code), .filter = code};
    int listener = (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
    assert_true(listener >= 0);
    return listener;
}

static void sync_behind_hung_writeback(void)
{
    static struct waited hung[12], waited;
    int file = temporary_file(), listener = hang_call(SYS_sync_file_range, file);
    open_machine(MACHINE_EPOLL);
    machine_turn(machine, false);
    for (size_t i = 0; i < COUNT_OF(hung); i++)
        io_writeback(io, op_of(&hung[i]), file, 0, 1);
    io_sync(io, op_of(&waited), file);
    assert_int_equal(await(&waited), ERR_OK);
    for (size_t i = 0; i < COUNT_OF(hung); i++)
        assert_false(hung[i].is_done);
    close(listener);
    for (size_t i = 0; i < COUNT_OF(hung); i++)
        await(&hung[i]);
}

static void an_fsync_passes_operations_that_hang_on_all_threads(void **state)
{
    in_child(sync_behind_hung_writeback);
}

static void work_behind_hung_sends(void)
{
    static struct waited hung[20], waited;
    struct io_piece piece = {.file = temporary_file(), .length = 1};
    open_machine(MACHINE_EPOLL);
    machine_turn(machine, false);
    assert_true(refuse_call(SYS_preadv2, ENOSYS));
    int listener = hang_call(SYS_pread64, piece.file);
    for (size_t i = 0; i < COUNT_OF(hung); i++) {
        hung[i].send = (struct io_send){.done = send_done, .pieces = &piece, .count = 1};
        io_send(io, &hung[i].send, socket(AF_UNIX, SOCK_STREAM, 0));
    }
    io_sync(io, op_of(&waited), piece.file);
    assert_int_equal(await(&waited), ERR_OK);
    int other = temporary_file();
    assert_int_equal(write(other, written, sizeof written), sizeof written);
    expect_file_to_be_sent(other, false);
    for (size_t i = 0; i < COUNT_OF(hung); i++)
        assert_false(hung[i].is_done);
    close(listener);
    for (size_t i = 0; i < COUNT_OF(hung); i++)
        await(&hung[i]);
}

static void an_fsync_and_a_cold_send_pass_reads_for_sends_that_hang_on_all_threads(void **state)
{
    in_child(work_behind_hung_sends);
}

static void *alloc_nothing(struct mem *mem, size_t size, size_t align)
{
    return NULL;
}

static void lose_memory_behind_cold_sends(void)
{
    static struct waited sends[12];
    struct io_piece piece = {.file = temporary_file(), .length = 1};
    open_machine(MACHINE_EPOLL);
    sleep_for(1000); /* allocates the timers' memory */
    assert_true(refuse_call(SYS_preadv2, ENOSYS));
    for (size_t i = 0; i < COUNT_OF(sends); i++) {
        sends[i].send = (struct io_send){.done = send_done, .pieces = &piece, .count = 1};
        io_send(io, &sends[i].send, socket(AF_UNIX, SOCK_STREAM, 0));
    }
    io_mem(io)->alloc = alloc_nothing;
    for (size_t i = 8; i < COUNT_OF(sends); i++) {
        await(&sends[i]);
        assert_int_equal(sends[i].send.err, ERR_NO_MEMORY);
    }
}

static void all_sends_that_wait_for_a_buffer_end_when_memory_runs_out(void **state)
{
    in_child(lose_memory_behind_cold_sends);
}

/* ---- sockets and timers ------------------------------------------------------------------------------------------ */

static void a_socket_receives_while_its_send_is_blocked(void **state)
{
    static uint8_t bytes[4 << 20];
    uint8_t byte;
    int pair[2];
    struct io_piece piece = {.data = bytes, .length = sizeof bytes};
    struct waited receiving, sending = {.send = {.done = send_done, .pieces = &piece, .count = 1}};
    open_machine(MACHINE_EPOLL);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    io_send(io, &sending.send, pair[0]);
    io_receive_into(io, op_of(&receiving), pair[0], &byte, 1);
    assert_int_equal(write(pair[1], "xy", 2), 2);
    assert_int_equal(await(&receiving), ERR_OK);
    assert_true(sleep_for(20000000) < 10); /* the byte that nobody receives does not keep the loop awake */
    assert_false(sending.is_done);
    while (!sending.is_done) {
        assert_true(read(pair[1], written, sizeof written) != 0);
        machine_turn(machine, false);
    }
    assert_int_equal(sending.send.err, ERR_OK);
    io_close_socket(io, pair[0]);
    close(pair[1]);
    machine_close(machine);
}

static void a_closed_socket_has_no_events_although_it_has_a_copy_and_its_number_is_reused(void **state)
{
    uint8_t byte;
    int old[2], new[2];
    struct waited waited;
    open_machine(MACHINE_EPOLL);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, old), 0);
    int copy = dup(old[0]);
    assert_int_equal(write(old[1], "xy", 2), 2);
    io_receive_into(io, op_of(&waited), old[0], &byte, 1);
    await(&waited);
    io_close_socket(io, old[0]);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, new), 0);
    assert_int_equal(new[0], old[0]);
    io_receive_into(io, op_of(&waited), new[0], &byte, 1);
    assert_true(sleep_for(20000000) < 10);
    assert_int_equal(write(new[1], "z", 1), 1);
    await(&waited);
    assert_int_equal(byte, 'z');
    assert_int_equal(close(copy) | close(old[1]) | close(new[0]) | close(new[1]), 0);
    machine_close(machine);
}

static void a_listener_without_descriptors_sleeps_and_accepts_later(void **state)
{
    struct turning_pair pair = {.listener = {.accepted = turning_accepted, .stopped = turning_stopped}};
    struct io_address address;
    struct rlimit limit;
    open_machine(MACHINE_EPOLL);
    assert_true(io_address_parse("127.0.0.1", 0, &address));
    assert_int_equal(io_listen(io, &pair.listener, &address, &(struct io_listen_options){.backlog = 4}), ERR_OK);
    struct sockaddr_in name = {AF_INET, htons(pair.listener.port), {htonl(INADDR_LOOPBACK)}, {0}};
    int client = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(client, (struct sockaddr *)&name, sizeof name), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
    uint64_t turns = sleep_for(20000000);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_true(turns < 10 && !pair.accepted);
    turning_until(machine, &pair.accepted);
    machine_close(machine);
    assert_int_equal(close(client) | close(pair.server) | close(pair.listener.socket), 0);
}

/* One punctual wake-up of many shows it, however busy the machine is. */
static void a_timer_below_a_millisecond_is_neither_rounded_up_nor_polled(void **state)
{
    bool is_punctual = false;
    open_machine(MACHINE_EPOLL);
    for (int i = 0; i < 2000 && !is_punctual; i++) {
        int64_t before_ns = io_now_ns(io);
        assert_true(sleep_for(200000) < 4);
        is_punctual = io_now_ns(io) - before_ns < 950000 * turning_patience();
    }
    assert_true(is_punctual);
    machine_close(machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(auto_uses_epoll_and_says_why_where_a_ring_is_refused),
        cmocka_unit_test(auto_prefers_io_uring),
        cmocka_unit_test(choosing_epoll_is_no_fallback),
        cmocka_unit_test(files_are_written_and_sent_without_newer_system_calls),
        cmocka_unit_test(enomem_from_a_read_that_must_not_wait_means_that_the_bytes_are_cold),
        cmocka_unit_test(a_failed_fdatasync_fails_a_sync_and_a_durable_write_without_rwf_dsync),
        cmocka_unit_test(files_work_when_no_thread_can_be_started),
        cmocka_unit_test(an_fsync_passes_operations_that_hang_on_all_threads),
        cmocka_unit_test(an_fsync_and_a_cold_send_pass_reads_for_sends_that_hang_on_all_threads),
        cmocka_unit_test(all_sends_that_wait_for_a_buffer_end_when_memory_runs_out),
        cmocka_unit_test(a_socket_receives_while_its_send_is_blocked),
        cmocka_unit_test(a_closed_socket_has_no_events_although_it_has_a_copy_and_its_number_is_reused),
        cmocka_unit_test(a_listener_without_descriptors_sleeps_and_accepts_later),
        cmocka_unit_test(a_timer_below_a_millisecond_is_neither_rounded_up_nor_polled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
