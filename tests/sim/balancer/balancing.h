/* tests/sim/balancer/balancing.h -- a simulated cluster with the balancer: K23 to K27 of docs/simulation.md.
 *
 *   balancing.c  settings, requests, and waiting for the balancer
 *   history.c    reads the committed metadata log and checks each batch
 *   seeds.c      `sim --cluster --balancer`: brokers that join or stay down, and an operator, during the usual faults
 *   differing.c  in some of those seeds, the broker that joins has other settings (K28)
 *   scenarios.c  `sim --scenario`: scripted cases
 *
 * A node is named by its index `i`, which is its id - 1. A violation ends the process.
 */
#ifndef RINGMAIN_TESTS_SIM_BALANCER_BALANCING_H
#define RINGMAIN_TESTS_SIM_BALANCER_BALANCING_H

#include "replication/cluster/balancer/status.h"
#include "tests/sim/balancer/history.h"

#define BALANCING_KEY(suffix) "ringmain.balancer." suffix
#define SEEDS_TOPIC           "bulk"

enum { SEEDS_PARTITIONS = 3 };
enum { BALANCING_SETTINGS_MAX = 32, BALANCING_SETTING_BYTES = 100, BALANCING_LIMIT_INTERVALS = 400 };

struct balancing_alter {
    struct incremental_alter_configs_request_alterable_config config;
    struct incremental_alter_configs_request_alter_configs_resource resource;
    struct incremental_alter_configs_request request;
};

struct balancing {
    int interval_ms, threshold_ms;
    const char *racks; /* a letter for each node; NULL: none */
    char settings[BALANCING_SETTINGS_MAX][BALANCING_SETTING_BYTES];
    int setting_count;
    struct history history;
    int hours; /* of the scenarios with a long load */
    /* Of a seed. */
    int joiner, victim;                     /* -1: none */
    const struct differing_case *differing; /* how the joiner differs from the others; NULL: it does not */
    bool switches, throttles;
    struct asker asker;
    struct balancing_alter alter;
};

/* ---- balancing.c ---- */

void balancing_open(struct cluster *cluster, int interval_ms, int threshold_ms); /* before the nodes are opened */
void balancing_add_setting(struct cluster *cluster, const char *format, ...) PRINTF_LIKE(2, 3); /* for every node */
/* These three do nothing in a cluster without the balancer. */
void balancing_turn(struct cluster *cluster);
void balancing_report(const struct cluster *cluster, struct cluster_result *result);
void balancing_close(struct cluster *cluster);

/* Lets time pass until the condition holds. */
#define BALANCING_AWAIT(cluster, condition)                                                                            \
    for (int64_t since_ns = sim_now_ns((cluster)->sim); !(condition);)                                                 \
    balancing_keep_waiting(cluster, since_ns, #condition)
void balancing_keep_waiting(struct cluster *cluster, int64_t since_ns, const char *what);
void balancing_print_state(const struct cluster *cluster);
void balancing_await_rest(struct cluster *cluster); /* K27; it switches the balancer on */

int balancing_controller(const struct cluster *cluster);                 /* -1: none is active */
struct balancer_status balancing_status(const struct cluster *cluster);  /* BALANCER_STARTING without a controller */
bool balancing_reports(const struct cluster *cluster, const char *code); /* of a problem in the status */
void balancing_keep_down(struct cluster *cluster, int i);

/* A NULL value deletes the key. */
void balancing_fill_alter(struct balancing_alter *alter, int8_t type, const char *name, const char *key,
                          const char *value);
/* These repeat their request until it has succeeded. */
void balancing_alter(struct cluster *cluster, int8_t type, const char *name, const char *key, const char *value);
void balancing_switch(struct cluster *cluster, bool is_on);
void balancing_create(struct cluster *cluster, const char *name, int partitions, int factor);
void balancing_produce(struct cluster *cluster, const char *name, int32_t partition, int bytes);
/* `target` has a digit for each broker id; an empty one cancels. */
void balancing_reassign(struct cluster *cluster, const char *name, int32_t partition, const char *target);

/* ---- seeds.c ---- */

void seeds_open(struct cluster *cluster);
void seeds_before_faults(struct cluster *cluster);
void seeds_after_faults(struct cluster *cluster);
void seeds_finish(struct cluster *cluster);

/* ---- differing.c; all but the first do nothing unless the joiner differs ---- */

void differing_open(struct cluster *cluster);
void differing_configure(struct cluster *cluster, int i);  /* after that node has been opened */
int differing_count_others(const struct cluster *cluster); /* the nodes to which an operator may assign replicas */
void differing_check_receiver(const struct cluster *cluster, const struct image *before, const char *name, int32_t id);
void differing_finish(struct cluster *cluster); /* after the faults; the joiner then agrees with the others */

#endif
