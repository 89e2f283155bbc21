/* bench/tail/tail.h -- the clients of bench/run/tail_client.py, which record the latency of every single record.
 *
 *   tail live TOPIC RATE RECORD_BYTES PARTITION...          a paced producer, and a consumer that follows it
 *   tail fill TOPIC COUNT RECORD_BYTES BATCH_RECORDS PARTITION...   writes COUNT records to the partitions in turn
 *   tail read TOPIC COUNT PARTITION...                      reads COUNT records from one broker
 *   tail bare DIRECTORY RATE RECORD_BYTES                   paced synchronous writes without a broker
 *
 * A PARTITION is ADDRESS:PORT:OFFSET, with its leader and the offset at which a consumer begins. `live` and `bare` run
 * until their standard input ends, and write each struct tail_sample to their standard output. An error code, a change
 * of leader or a missing record ends the process with status 1.
 *
 * The producer and each consumer have their own thread, connections and memory. */
#ifndef RINGMAIN_BENCH_TAIL_TAIL_H
#define RINGMAIN_BENCH_TAIL_TAIL_H

#include "core/wire/messages.h"
#include "io/base/duration.h"
#include "io/base/prng.h"
#include "net/tools/cli/bench/load.h"

enum { TAIL_BROKERS_MAX = 8 };

enum tail_kind {
    TAIL_BEGIN, /* the first sample, which is written at once when the load is ready */
    TAIL_ACK,
    TAIL_END_TO_END,
    TAIL_PING,    /* an ApiVersions request, which waits only for the broker's event loop */
    TAIL_MACHINE, /* the delay of a real-time thread, which no broker can cause */
};

struct tail_sample {
    int64_t kind, due_ns, latency_ns; /* of CLOCK_MONOTONIC */
};

struct tail_broker {
    struct tail_topic *topic;
    struct sockaddr_in address;
};

struct tail_partition {
    const struct tail_broker *leader;
    int64_t next_offset, session_offset; /* only the leader's consumer uses these */
};

struct tail_topic {
    struct slice name;
    struct tail_broker brokers[TAIL_BROKERS_MAX];
    struct tail_partition *partitions;
    int broker_count, partition_count;
    _Atomic(int64_t) consumed_count;
};

struct tail_load {
    double rate; /* records per second; 0: record_count records as fast as possible */
    int64_t record_count;
    int record_bytes, batch_records;
};

struct tail_link {
    int fd;
    struct wire_writer request;
    struct arena arena;
    uint8_t *frame;
};

/* link.c: a blocking connection for versions without tagged fields. A response is valid until the next one. */
void tail_link_open(struct tail_link *link, const struct tail_broker *broker);
void tail_link_send(struct tail_link *link, int16_t api_key, const struct wire_schema *schema, int16_t version,
                    const void *request);
void tail_link_receive(struct tail_link *link, const struct wire_schema *schema, int16_t version, void *response);
void tail_require_success(const char *what, int16_t error_code);

/* samples.c. Samples are dropped until tail_samples_begin, which also asks for real-time priority. */
void tail_samples_begin(void);
void tail_sample(enum tail_kind kind, int64_t due_ns);
_Noreturn void tail_exit(void);
void tail_watch_machine(void);
void tail_spawn(void *(*run)(void *), void *argument);
void tail_sleep_until(int64_t due_ns);
int64_t tail_interval_ns(struct prng *prng, double rate); /* between two arrivals of a Poisson process */

/* producer.c. tail_produce returns the number of records once all are acknowledged. */
int64_t tail_producer_id(const struct tail_broker *broker);
int64_t tail_produce(const struct tail_topic *topic, const struct tail_load *load, int64_t producer_id);

/* consumer.c: returns when the topic's consumed_count has reached until_count. */
void tail_consume(const struct tail_broker *broker, int64_t until_count);

/* bare.c */
void tail_write_bare(const char *directory, const struct tail_load *load);

#endif
