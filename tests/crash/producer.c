/* An idempotent librdkafka producer under fire: produces numbered records to PARTITIONS partitions until it is told to stop
 * (SIGTERM) and appends every acknowledged "partition id offset" to ACKED; retries for ever, so the broker may die and come back
 * at any moment. usage: producer BOOTSTRAP TOPIC PARTITIONS ACKED [KEY VALUE]... */
#include <fcntl.h>
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static FILE *acked;
static int leaders_file = -1; /* PRODUCER_PREEMPTED names it; it gets a line for each leader that the client turns to */
static long acknowledged, refused;
static volatile sig_atomic_t stopping;
static _Atomic enum { RACE_AWAITED, RACE_PREEMPTED, RACE_OVERTAKEN } race;

static void on_signal(int number)
{
    (void)number;
    stopping = 1;
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    if (m->err) {
        if (refused++ < 5)
            fprintf(stderr, "delivery failed: %s\n", rd_kafka_err2str(m->err));
        return;
    }
    acknowledged++;
    fprintf(acked, "%d %.*s %lld\n", m->partition, (int)m->key_len, (const char *)m->key, (long long)m->offset);
}

/* librdkafka logs a batch's error after it has counted the batch as no longer in flight, and before it queues it again.
 * The old leader's thread stops there, as if the kernel had preempted it, until the new leader's has made a request. */
static void preempt_old_leader(const rd_kafka_t *rk, int level, const char *facility, const char *message)
{
    if (strstr(message, "joining broker")) {
        dprintf(leaders_file, "%s\n", message);
    } else if (race == RACE_AWAITED && strstr(message, "encountered error") && strstr(message, "[NOT LEADER]")) {
        race = RACE_PREEMPTED;
        for (int ms = 0; ms < 10000 && race == RACE_PREEMPTED; ms++)
            usleep(1000);
    } else if (race == RACE_PREEMPTED && strstr(message, "Produce MessageSet")) {
        race = RACE_OVERTAKEN;
        sleep(1); /* the failed batch is queued before the response to this one arrives */
    }
}

static void set(rd_kafka_conf_t *conf, const char *key, const char *value)
{
    char why[256];
    if (rd_kafka_conf_set(conf, key, value, why, sizeof why) != RD_KAFKA_CONF_OK) {
        fprintf(stderr, "%s\n", why);
        exit(2);
    }
}

int main(int argc, char **argv)
{
    if (argc < 5 || argc % 2 == 0)
        return 2;
    int partitions = atoi(argv[3]);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", argv[1]);
    set(conf, "enable.idempotence", "true");
    set(conf, "message.timeout.ms", "0"); /* never gives up */
    set(conf, "linger.ms", "2");
    if (getenv("PRODUCER_DEFAULT_TIMEOUTS") == NULL) {
        set(conf, "reconnect.backoff.max.ms", "200");
        set(conf, "socket.timeout.ms", "5000");
    }
    set(conf, "log_level", "0");
    bool is_preemptible = getenv("PRODUCER_PREEMPTED") != NULL;
    if (is_preemptible) {
        leaders_file = creat(getenv("PRODUCER_PREEMPTED"), 0644);
        set(conf, "debug", "msg,topic");
        set(conf, "metadata.max.age.ms", "600000");
        set(conf, "linger.ms", "200"); /* behind a batch of five or more records, no other is sent */
        set(conf, "enable.sparse.connections", "false");
        set(conf, "topic.metadata.refresh.interval.ms", "100");
        rd_kafka_conf_set_log_cb(conf, preempt_old_leader);
    }
    for (int i = 5; i < argc; i += 2)
        set(conf, argv[i], argv[i + 1]);
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    char why[256];
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    acked = fopen(argv[4], "w");
    if (rk == NULL || acked == NULL)
        return 2;
    signal(SIGTERM, on_signal);
    const char *pause_ms = getenv("PRODUCER_PAUSE_MS"); /* after each record */
    if (pause_ms != NULL)
        setlinebuf(acked);
    char value[512];
    memset(value, 'v', sizeof value);
    for (long id = 0; !stopping; id++) {
        char key[32];
        int length = snprintf(key, sizeof key, "%ld", id / partitions);
        rd_kafka_resp_err_t err;
        do {
            err = rd_kafka_producev(rk, RD_KAFKA_V_TOPIC(argv[2]), RD_KAFKA_V_PARTITION((int32_t)(id % partitions)),
                                    RD_KAFKA_V_KEY(key, (size_t)length), RD_KAFKA_V_VALUE(value, (size_t)(id % 512)),
                                    RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
            rd_kafka_poll(rk, err == RD_KAFKA_RESP_ERR__QUEUE_FULL ? 20 : 0);
        } while (err == RD_KAFKA_RESP_ERR__QUEUE_FULL);
        if (id % 20 == 0)
            rd_kafka_poll(rk, 1);
        if (pause_ms != NULL)
            usleep(1000 * (useconds_t)atoi(pause_ms));
    }
    rd_kafka_resp_err_t flushed = rd_kafka_flush(rk, 60000);
    if (rd_kafka_fatal_error(rk, why, sizeof why) != RD_KAFKA_RESP_ERR_NO_ERROR)
        fprintf(stderr, "fatal: %s\n", why);
    bool has_missed_race = is_preemptible && race != RACE_OVERTAKEN;
    if (has_missed_race)
        fprintf(stderr, "no batch has overtaken one that failed at an old leader\n");
    fclose(acked);
    printf("acknowledged=%ld refused=%ld flushed=%s\n", acknowledged, refused, rd_kafka_err2name(flushed));
    return refused != 0 || flushed != 0 || acknowledged == 0 || has_missed_race;
}
