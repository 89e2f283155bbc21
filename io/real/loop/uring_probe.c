/* Whether this process can use io_uring. The probe makes the calls that a shard makes, on a small ring of its own,
 * because a kernel's version says little: vendors backport features, updates break them, and filters forbid them. */
#include "io/real/fs_posix.h"
#include "io/real/host/affinity.h"
#include "io/real/loop/loop.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { PROBE_WAIT_NS = 100000000, PROBE_BUFFER_BYTES = 64 };
enum { PROBE_RECEIVE = URING_TAG_MAX, PROBE_POLL, PROBE_OTHER }; /* user_data */

struct probe {
    struct uring_features *features;
    uint32_t without;
    struct io_uring ring;
    struct io_uring_buf_ring *buffer_ring; /* a page, whose second half is the only buffer */
    int sockets[2];                        /* negative: a filter forbids them, so they cannot be tried */
    const char *call;                      /* that has failed */
    int error;
};

/* ---- what a failure means ---------------------------------------------------------------------------------------- */

/* Kernels before 6.6 have no such sysctl, unless it is backported. */
static bool probe_is_disabled_by_sysctl(void)
{
    FILE *file = fopen("/proc/sys/kernel/io_uring_disabled", "re");
    if (file == NULL)
        return false;
    int value = fgetc(file);
    fclose(file);
    return value == '1' || value == '2';
}

static void probe_explain_denial(int error, char why[WHY_SIZE])
{
    if (error == EPERM && probe_is_disabled_by_sysctl())
        why_set(why,
                "run `sysctl -w kernel.io_uring_disabled=1 kernel.io_uring_group=%u` to allow it for the broker's "
                "group, keep both settings in /etc/sysctl.d, and restart the broker",
                (unsigned)getegid());
    else
        why_set(why, "%s forbids it",
                error == EACCES ? "a security module such as SELinux" : "a seccomp filter or a security module");
    why_set(why,
            "%s. A container needs a seccomp profile that allows io_uring_setup, io_uring_enter and io_uring_register. "
            "Ringmain's is /usr/share/ringmain/seccomp.json: copy it to the host and add --security-opt "
            "seccomp=seccomp.json to docker run, or security_opt: [seccomp=seccomp.json] to the Compose service",
            why);
}

enum err uring_explain(const char *call, int error, char why[WHY_SIZE])
{
    struct utsname system;
    enum err err = ERR_UNSUPPORTED;
    const char *summary = "cannot set up io_uring";
    uname(&system);
    if (error == EPERM || error == EACCES) {
        summary = "io_uring is not permitted";
        probe_explain_denial(error, why);
    } else if (error == ENOSYS) {
        summary = "this kernel has no io_uring, or a sandbox blocks it";
        why_set(why, "Linux 6.1 or newer with CONFIG_IO_URING is needed, and a container needs --security-opt "
                     "seccomp=FILE with a copy of /usr/share/ringmain/seccomp.json");
    } else if (error == EINVAL && strcmp(call, URING_SETUP_CALL) == 0) {
        why_set(why, "a kernel without IORING_SETUP_DEFER_TASKRUN is too old, and Linux 6.1 or newer has it");
    } else if (error == ENOMEM) {
        err = ERR_NO_MEMORY;
        why_set(why, "free some memory, or raise the limit of locked memory (ulimit -l)");
    } else if (error == EMFILE || error == ENFILE) {
        err = ERR_NO_DESCRIPTOR;
        why_set(why, "raise the limit of open files (ulimit -n)");
    } else {
        why_set(why, "another release of the kernel may accept it");
    }
    why_set(why, "%s (%s: %s; kernel %s): %s", summary, call, strerror(error), system.release, why);
    return err;
}

/* `result` is that of the call, or a negative errno. */
static bool probe_succeeds(struct probe *probe, const char *call, int result)
{
    probe->call = call;
    probe->error = result < 0 ? -result : 0;
    return result >= 0;
}

/* For a call that has just failed, and without which the broker is only slower. `feature` is a value of
 * ringmain.io.without. */
static void probe_note_refusal(struct probe *probe, const char *feature)
{
    char *list = probe->features->refused_calls;
    size_t length = strlen(list);
    snprintf(list + length, sizeof probe->features->refused_calls - length, "%s%s: %s (ringmain.io.without=%s)",
             length == 0 ? "" : "; ", probe->call, strerror(probe->error), feature);
}

static bool probe_try_optional(struct probe *probe, const char *feature, const char *call, int result)
{
    if (!probe_succeeds(probe, call, result))
        probe_note_refusal(probe, feature);
    return result >= 0;
}

/* ---- what the broker cannot do without --------------------------------------------------------------------------- */

/* Submits, and returns the result of the next completion with this user_data. Others are dropped. */
static int probe_await(struct io_uring *ring, uint64_t tag)
{
    for (;;) {
        struct __kernel_timespec limit = {.tv_nsec = PROBE_WAIT_NS};
        struct io_uring_cqe *cqe;
        int result = io_uring_submit_and_get_events(ring);
        if (result >= 0)
            result = io_uring_wait_cqe_timeout(ring, &cqe, &limit);
        if (result == -EINTR)
            continue;
        if (result < 0)
            return result;
        struct io_uring_cqe copy = *cqe;
        io_uring_cqe_seen(ring, cqe);
        if (copy.user_data == tag)
            return copy.res;
    }
}

static int probe_run(struct probe *probe, struct io_uring_sqe *sqe, uint64_t tag)
{
    io_uring_sqe_set_data64(sqe, tag);
    return probe_await(&probe->ring, tag);
}

static uint8_t *probe_buffer(const struct probe *probe)
{
    return (uint8_t *)probe->buffer_ring + getpagesize() / 2;
}

static bool probe_give_buffer(struct probe *probe)
{
    if (!probe->features->has_buffer_ring) {
        struct io_uring_sqe *sqe = io_uring_get_sqe(&probe->ring);
        io_uring_prep_provide_buffers(sqe, probe_buffer(probe), PROBE_BUFFER_BYTES, 1, URING_BUFFER_GROUP, 0);
        return probe_succeeds(probe, "IORING_OP_PROVIDE_BUFFERS", probe_run(probe, sqe, PROBE_OTHER));
    }
    io_uring_buf_ring_add(probe->buffer_ring, probe_buffer(probe), PROBE_BUFFER_BYTES, 0, 0, 0);
    io_uring_buf_ring_advance(probe->buffer_ring, 1);
    return true;
}

static bool probe_receive(struct probe *probe)
{
    if (!probe_give_buffer(probe))
        return false;
    if (probe->sockets[0] < 0)
        return true;
    struct io_uring_sqe *sqe = io_uring_get_sqe(&probe->ring);
    uring_prepare_receive(sqe, probe->sockets[0]);
    if (!probe_succeeds(probe, "write", write(probe->sockets[1], "x", 1) == 1 ? 0 : -errno))
        return false;
    const char *call =
        probe->features->has_buffer_ring ? "multishot IORING_OP_RECV into a buffer ring" : "multishot IORING_OP_RECV";
    return probe_succeeds(probe, call, probe_run(probe, sqe, PROBE_RECEIVE));
}

/* The kernel checks the flags of an entry before its descriptor, so EBADF shows that it has accepted them. */
static bool probe_accept(struct probe *probe)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&probe->ring);
    io_uring_prep_multishot_accept(sqe, -1, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int result = probe_run(probe, sqe, PROBE_OTHER);
    return probe_succeeds(probe, "multishot IORING_OP_ACCEPT", result == -EBADF ? 0 : result);
}

static bool probe_poll_and_cancel(struct probe *probe)
{
    struct io_uring_sqe *sqe;
    if (probe->sockets[1] >= 0) {
        sqe = io_uring_get_sqe(&probe->ring);
        io_uring_prep_poll_multishot(sqe, probe->sockets[1], POLLOUT);
        if (!probe_succeeds(probe, "multishot IORING_OP_POLL_ADD", probe_run(probe, sqe, PROBE_POLL)))
            return false;
    }
    sqe = io_uring_get_sqe(&probe->ring);
    io_uring_prep_cancel64(sqe, 0, IORING_ASYNC_CANCEL_ANY | IORING_ASYNC_CANCEL_ALL);
    if (!probe_succeeds(probe, "IORING_OP_ASYNC_CANCEL", probe_run(probe, sqe, PROBE_OTHER)))
        return false;
    /* The canceled operations end here, so that they cannot make uring_wait_probe succeed. */
    return probe_succeeds(probe, "io_uring_enter", io_uring_submit_and_get_events(&probe->ring));
}

/* Running a file operation would leave a worker thread behind, so the kernel is only asked about these. If it refuses
 * to answer, they count as present: all but SEND_ZC are older than the calls that have worked. */
static bool probe_opcodes(struct probe *probe)
{
    static const struct {
        int opcode;
        const char *name;
    } needed[] = {{IORING_OP_READ, "IORING_OP_READ"},
                  {IORING_OP_WRITE, "IORING_OP_WRITE"},
                  {IORING_OP_FSYNC, "IORING_OP_FSYNC"},
                  {IORING_OP_SYNC_FILE_RANGE, "IORING_OP_SYNC_FILE_RANGE"},
                  {IORING_OP_CONNECT, "IORING_OP_CONNECT"}};
    struct io_uring_probe *list = io_uring_get_probe_ring(&probe->ring);
    bool has_all = true;
    for (size_t i = 0; list != NULL && has_all && i < COUNT_OF(needed); i++)
        has_all =
            probe_succeeds(probe, needed[i].name, io_uring_opcode_supported(list, needed[i].opcode) ? 0 : -EOPNOTSUPP);
    probe->features->has_send_zc = list != NULL && io_uring_opcode_supported(list, IORING_OP_SEND_ZC);
    io_uring_free_probe(list);
    return has_all;
}

/* ---- what only makes it faster ----------------------------------------------------------------------------------- */

/* That the message also wakes a sleeping shard is shown by mailbox_test. */
static int probe_message(struct probe *probe)
{
    struct io_uring target;
    int result = -uring_setup_patiently(&target, 8, 16, 0);
    if (result < 0)
        return result;
    struct io_uring_sqe *sqe = io_uring_get_sqe(&probe->ring);
    io_uring_prep_msg_ring(sqe, target.ring_fd, 0, URING_TAG_WAKEUP, 0);
    result = probe_run(probe, sqe, PROBE_OTHER);
    if (result >= 0)
        result = probe_await(&target, URING_TAG_WAKEUP);
    io_uring_queue_exit(&target);
    return result;
}

static void probe_workers(struct probe *probe)
{
    unsigned unchanged[2] = {0, 0};
    struct cpus own = affinity_get(0);
    cpu_set_t mask = affinity_mask(&own);
    probe_try_optional(probe, "worker_limits", "io_uring_register(IORING_REGISTER_IOWQ_MAX_WORKERS)",
                       io_uring_register_iowq_max_workers(&probe->ring, unchanged));
    probe_try_optional(probe, "worker_limits", "io_uring_register(IORING_REGISTER_IOWQ_AFF)",
                       io_uring_register_iowq_aff(&probe->ring, sizeof mask, &mask));
}

static void probe_optional_features(struct probe *probe)
{
    struct uring_features *features = probe->features;
    features->has_msg_ring = (probe->without & FEATURE_MSG_RING) == 0 &&
                             probe_try_optional(probe, "msg_ring", "IORING_OP_MSG_RING", probe_message(probe));
    if ((probe->without & FEATURE_WORKER_LIMITS) == 0)
        probe_workers(probe);
    features->wait = uring_wait_probe(&probe->ring, probe->without);
    if ((probe->without & FEATURE_REGISTERED_RING) == 0)
        probe_try_optional(probe, "registered_ring", "io_uring_register(IORING_REGISTER_RING_FDS)",
                           io_uring_register_ring_fd(&probe->ring));
}

/* ---- the probe --------------------------------------------------------------------------------------------------- */

static bool probe_open_ring(struct probe *probe)
{
    if (probe->features->has_buffer_ring &&
        !probe_succeeds(probe, URING_BUFFER_RING_CALL, -uring_register_buffers(&probe->ring, probe->buffer_ring, 1)))
        return false;
    if (!probe_succeeds(probe, "io_uring_register(IORING_REGISTER_ENABLE_RINGS)", uring_enable_ring(&probe->ring)) ||
        !probe_succeeds(probe, "io_uring_enter", io_uring_submit_and_get_events(&probe->ring)) ||
        !probe_receive(probe) || !probe_accept(probe) || !probe_poll_and_cancel(probe) || !probe_opcodes(probe))
        return false;
    probe_optional_features(probe);
    return true;
}

static bool probe_once(struct probe *probe)
{
    if (!probe_succeeds(probe, URING_SETUP_CALL, -uring_setup_patiently(&probe->ring, 8, 16, IORING_SETUP_R_DISABLED)))
        return false;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, probe->sockets) != 0)
        probe->sockets[0] = probe->sockets[1] = IO_NONE;
    bool works = probe_open_ring(probe);
    io_uring_queue_exit(&probe->ring);
    for (int i = 0; i < 2 && probe->sockets[i] >= 0; i++)
        close(probe->sockets[i]);
    return works;
}

/* A failure may be that of the buffer ring, so the calls are then made again without one. */
enum err uring_probe(struct uring_features *features, uint32_t without, char why[WHY_SIZE])
{
    const size_t page_bytes = (size_t)getpagesize();
    void *page = mmap(NULL, page_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (page == MAP_FAILED)
        return uring_explain("mmap", errno, why);
    struct probe probe = {.features = features, .without = without, .buffer_ring = page};
    *features = (struct uring_features){.has_buffer_ring = (without & FEATURE_BUFFER_RING) == 0};
    bool works = probe_once(&probe);
    if (!works && features->has_buffer_ring && strcmp(probe.call, URING_SETUP_CALL) != 0) {
        features->has_buffer_ring = false;
        probe_note_refusal(&probe, "buffer_ring");
        works = probe_once(&probe);
    }
    munmap(page, page_bytes);
    return works ? ERR_OK : uring_explain(probe.call, probe.error, why);
}
