/* tests/sim/clients/producer.h -- the state that the files of this folder share (clients.h).
 *
 *   NEEDS_ID --InitProducerId--> IDLE --> WRITING --> COMMITTING or ABORTING --EndTxn--> IDLE, or NEEDS_ID for a bump
 *
 * A producer without transactions stays IDLE once it has its id.
 */
#ifndef RINGMAIN_TESTS_SIM_CLIENTS_PRODUCER_H
#define RINGMAIN_TESTS_SIM_CLIENTS_PRODUCER_H

#include "tests/sim/clients/connection.h"
#include "tests/sim/clients/habits.h"
#include "tests/sim/clients/outcomes.h"

enum { CLIENT_PRODUCERS = 3, QUEUE_BATCHES = 8, RETRY_BACKOFF_MS = 100 };
enum { LATE_MS = 6000 }; /* longer than a pause of a node or a delay of a request */

struct queued_batch {
    int number; /* in struct outcomes */
    int record_count;
    int32_t sequence; /* -1: it has not been sent in this epoch */
    int64_t created_ns;
    struct uuid sent_id; /* the topic's id as the producer knew it at the last attempt */
    bool is_in_flight, is_done;
    bool may_be_overtaken; /* in this epoch, by a later batch with another topic id */
};

/* What a producer knows of one partition. */
struct batch_queue {
    struct queued_batch batches[QUEUE_BATCHES]; /* the first one is not done */
    int count;
    int32_t next_sequence;
    int32_t reused_until; /* with reuses_sequences: the end of the purged batches */
    struct uuid topic_id;
    int32_t leader, leader_epoch; /* 0: no leader is known */
    int32_t sent_to, acked_by;    /* the last batch; 0: none */
    int32_t preempted_for;        /* the node whose thread has not yet queued the failed first batch again; 0: none */
    int64_t retry_ns;
    enum { PARTITION_UNUSED, PARTITION_TO_ADD, PARTITION_ADDED } in_transaction;
    bool must_drain;
    bool reuses_sequences;   /* in this epoch */
    bool has_late_batch;     /* in this epoch, a batch may reach the partition after a later one */
    bool has_returned;       /* in this epoch, to a topic of this name after batches have gone to another */
    struct uuid sent_ids[8]; /* the topics of this name that it has sent to, the latest first */
    struct uuid ahead_id;    /* in this epoch, the topic that has acknowledged a batch before an earlier one */
};

enum producer_phase { PHASE_NEEDS_ID, PHASE_IDLE, PHASE_WRITING, PHASE_COMMITTING, PHASE_ABORTING };

struct client_producer {
    struct clients *clients;
    const struct habits *habits;
    struct slice transactional_id; /* null: it is only idempotent */
    int instance, transaction;
    enum producer_phase phase;
    int64_t id;
    int16_t epoch;
    struct batch_queue queues[CLIENT_TOPICS];
    struct connection *leaders[NODES_MAX], *coordinators[NODES_MAX];
    int32_t coordinator;                        /* 0: not known */
    int64_t act_ns, metadata_ns, coordinate_ns; /* the earliest next time of each; INT64_MAX during a request */
    int64_t late_until_ns;                      /* a request that it has given up may arrive until then */
    bool needs_metadata, needs_bump, must_restart;
    int64_t init_until_ns; /* an InitProducerId with an unknown outcome may fence it until then; 0: none has */
    bool has_written_last; /* to each topic, after the last fault */
    bool has_finished;     /* those batches are delivered */
};

/* A leader that has acknowledged a batch. */
struct proven_leader {
    struct uuid topic_id;
    int32_t node, partition_epoch;
};

struct clients {
    struct cluster *cluster;
    struct prng prng;
    struct connections connections;
    struct client_producer producers[CLIENT_PRODUCERS];
    struct proven_leader proven_leaders[CLIENT_TOPICS];
    struct clients_admin *admin;
    int think_ms;
    bool is_finishing;
    int retry_count, bump_count;
    struct outcomes outcomes;
};

static inline int64_t clients_now_ns(const struct clients *clients)
{
    return sim_now_ns(clients->cluster->sim);
}

static inline int clients_between(struct clients *clients, int low, int high)
{
    return (int)prng_between(&clients->prng, low, high);
}

static inline int64_t clients_within_ms(struct clients *clients, int ms)
{
    return clients_now_ns(clients) + clients_between(clients, 0, ms) * MS;
}

/* application.c */
void application_start(struct client_producer *producer);
void application_stop(struct client_producer *producer);
void application_turn(struct client_producer *producer);
/* A batch has failed: a transaction is aborted, and the epoch is bumped. */
void application_recover(struct client_producer *producer);
/* The producer cannot continue. That violates K40 unless it may have been fenced. */
void application_fail(struct client_producer *producer, const char *request, int16_t error);

/* batches.c */
void batches_turn(struct client_producer *producer);
bool batches_are_done(const struct client_producer *producer);
bool batches_are_in_flight(const struct client_producer *producer);
void batches_purge(struct client_producer *producer); /* for an abort */
void batches_begin_epoch(struct client_producer *producer, int64_t id, int16_t epoch);

/* coordination.c */
void coordination_turn(struct client_producer *producer);

#endif
