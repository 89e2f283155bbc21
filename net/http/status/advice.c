#include "net/http/status/advice.h"

#include "net/tune/tune.h"

#include <stdio.h>
#include <unistd.h>

enum { ARENA_BYTES = 32 << 20, TEXT_SIZE = 320 };
#define INTERVAL_NS ((int64_t)60000000000)

struct advice_finding {
    const char *level;
    char message[TEXT_SIZE], fix[TEXT_SIZE], reason[TEXT_SIZE];
};

struct advice_result {
    char error[WHY_SIZE]; /* empty: the check has worked */
    int count, omitted_count, drift_count;
    struct advice_finding findings[ADVICE_FINDINGS_MAX];
};

static void advice_copy(struct advice_result *result, const struct tune_finding *finding)
{
    if (finding->level < TUNE_CHANGE && !finding->is_drift)
        return;
    if (result->count == ADVICE_FINDINGS_MAX) {
        result->omitted_count++;
        return;
    }
    struct advice_finding *copy = &result->findings[result->count++];
    copy->level = finding->is_drift ? "drift" : finding->level == TUNE_BROKEN ? "broken" : "change";
    snprintf(copy->message, sizeof copy->message, "%s", finding->message);
    snprintf(copy->fix, sizeof copy->fix, "%s", finding->fix);
    snprintf(copy->reason, sizeof copy->reason, "%s", finding->reason);
}

static void advice_check(struct io_job *job, struct fs *fs)
{
    struct advice *advice = CONTAINER_OF(job, struct advice, _job);
    struct tune_broker broker = {.pid = getpid()};
    tune_broker_configure(&broker, advice->_image->config);
    bool uses_epoll = io_stats(advice->_shard->io)->uses_epoll;
    const struct tune_options options = {.brokers = &broker,
                                         .broker_count = 1,
                                         .is_broker = true,
                                         .ring = uses_epoll ? TUNE_RING_FAILS : TUNE_RING_WORKS};
    struct advice_result *result = advice->_checking;
    struct tune_report report;
    struct arena arena;
    arena_init(&arena, io_job_mem(job), ARENA_BYTES);
    if (tune_check(&arena, &options, &report, result->error)) {
        result->error[0] = '\0';
        result->drift_count = report.drift_count;
        for (int i = 0; i < report.finding_count; i++)
            advice_copy(result, &report.findings[i]);
    }
    arena_fini(&arena);
}

static void advice_check_done(struct io_job *job)
{
    struct advice *advice = CONTAINER_OF(job, struct advice, _job);
    struct mem *mem = io_mem(advice->_shard->io);
    image_release(mem, advice->_image);
    MEM_DELETE(mem, advice->_shown);
    advice->_image = NULL;
    advice->_shown = advice->_checking;
    advice->drift_count = advice->_shown->drift_count;
}

void advice_refresh(struct advice *advice)
{
    struct io *io = advice->_shard->io;
    if (advice->_is_stopping || !advice_is_idle(advice) || io_now_ns(io) < advice->_due_ns)
        return;
    advice->_checking = MEM_NEW(io_mem(io), struct advice_result);
    if (advice->_checking == NULL)
        return;
    advice->_due_ns = io_now_ns(io) + INTERVAL_NS;
    advice->_image = image_retain(advice->_shard->image);
    advice->_job = (struct io_job){.work = advice_check, .done = advice_check_done};
    io_job_start(io, &advice->_job);
}

void advice_write(const struct advice *advice, struct json_writer *json)
{
    const struct advice_result *result = advice->_shown;
    if (result == NULL)
        return;
    json_put_text(json, "advice_error", result->error[0] == '\0' ? NULL : result->error);
    json_put_int(json, "advice_omitted", result->omitted_count);
    json_put_open(json, "advice", '[');
    for (int i = 0; i < result->count; i++) {
        json_write_open(json, '{');
        json_put_text(json, "level", result->findings[i].level);
        json_put_text(json, "message", result->findings[i].message);
        json_put_text(json, "fix", result->findings[i].fix);
        json_put_text(json, "reason", result->findings[i].reason);
        json_write_close(json, '}');
    }
    json_write_close(json, ']');
}

void advice_init(struct advice *advice, struct shard *control)
{
    *advice = (struct advice){._shard = control};
}

void advice_stop(struct advice *advice)
{
    advice->_is_stopping = true;
}

bool advice_is_idle(const struct advice *advice)
{
    return advice->_image == NULL;
}

void advice_fini(struct advice *advice)
{
    MEM_DELETE(io_mem(advice->_shard->io), advice->_shown);
}
