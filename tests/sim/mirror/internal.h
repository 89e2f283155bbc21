/* tests/sim/mirror/internal.h -- the state that the files of mirroring.h share.
 *
 * The value of a source record is its offset. That of a local record is a counter with the bit LOCAL_BIT.
 */
#ifndef RINGMAIN_TESTS_SIM_MIRROR_INTERNAL_H
#define RINGMAIN_TESTS_SIM_MIRROR_INTERNAL_H

#include "core/config/mirror_setting.h"
#include "tests/sim/mirror/mirroring.h"

#define MIRROR_VALUE SLICE_LITERAL("site-a/source/AAAAAAAAAAAAAAAAAAAAAA")
#define LOCAL_NAME   SLICE_LITERAL("local") /* of the group and the transactional id */
#define LOCAL_BIT    (INT64_C(1) << 62)

enum { SOURCE_RANGES = 8192, MIRRORS = 2, MIRROR_CALLS = 5, RUN_BATCHES_MAX = 150, LOCAL_RECORDS_MAX = 256 };

struct source_range {
    enum source_kind { SOURCE_COMMITTED, SOURCE_ABORTED, SOURCE_MARKER, SOURCE_GAP } kind;
    int64_t end_offset;
};

struct source_run {
    int64_t offset, end_offset;
    size_t length;
    uint8_t bytes[RUN_BATCHES_MAX * BATCH_BYTES];
};

struct mirrored_partition {
    struct source_range ranges[SOURCE_RANGES];
    int64_t copied_offset;  /* the highest end that was acknowledged to a mirror */
    int64_t earlier_offset; /* the same when the faults had ended */
    struct local_record {
        int64_t offset, value;
    } locals[LOCAL_RECORDS_MAX]; /* acknowledged; the producers leave a partition alone before this is full */
    int local_count;
};

struct mirror_call {
    struct node_call call;
    struct mirror *mirror;
    bool is_busy, must_fail;
    struct arena arena;
    struct source_run run;
    struct produce_request_partition_produce_data data;
    struct produce_request_topic_produce_data topic;
    struct produce_request request;
};

struct mirror {
    struct asker asker; /* only its links and its pauses are used */
    struct mirror_call calls[MIRROR_CALLS];
    int64_t next_offsets[PARTITIONS]; /* -1: not known */
};

struct local_producer {
    struct asker asker;
    bool is_transactional;
    int16_t next_api;
    int32_t coordinator;
    int64_t value;
    uint8_t bytes[BATCH_BYTES];
    struct produce_request_partition_produce_data data;
    struct produce_request_topic_produce_data topic;
    struct produce_request request;
    struct init_producer_id_request init;
    struct end_txn_request end;
};

struct committer {
    struct asker asker;
    int32_t coordinator;
    struct offset_commit_request_offset_commit_request_partition part;
    struct offset_commit_request_offset_commit_request_topic topic;
    struct offset_commit_request request;
};

struct setting_change {
    struct incremental_alter_configs_request_alterable_config config;
    struct incremental_alter_configs_request_alter_configs_resource resource;
    struct incremental_alter_configs_request request;
};

struct mirroring {
    const struct cluster_plan *plan;
    struct mirrored_partition partitions[PARTITIONS];
    struct mirror mirrors[MIRRORS];
    struct local_producer producers[2];
    struct committer committer;
    struct asker failover;
    struct setting_change change;
    int64_t failover_ns, power_cut_ns; /* INT64_MAX: not planned */
    bool has_failed_over, has_local_commit, is_ending;
    uint64_t step_count;
    int run_count, misplaced_count, late_count, refused_count, transaction_count, commit_count, late_commit_count;
};

/* source.c */
void source_draw(struct cluster *cluster, struct source_range *ranges);
int64_t source_count_records(const struct source_range *ranges, int64_t offset, int64_t end_offset); /* committed */
/* Fills the run from run->offset on, with boundaries that are drawn anew each time. */
void source_cover(struct cluster *cluster, const struct source_range *ranges, int batch_count, struct source_run *run);

/* mirrors.c */
void mirrors_open(struct cluster *cluster);
void mirrors_close(struct cluster *cluster);

/* locals.c */
void locals_open(struct cluster *cluster);
void locals_prepare_change(struct setting_change *change, struct slice value); /* null: removes the setting */

/* audit.c. False: some replica does not show everything yet. */
bool audit_mirrored_partition(struct cluster *cluster, int32_t index);

/* mirroring.c */
void mirroring_count_step(struct cluster *cluster);
int32_t mirroring_choose_node(struct cluster *cluster, int32_t index); /* mostly the leader */
/* The topic in that node's metadata; NULL: the node is down, or does not know it. */
const struct image_topic *mirroring_topic_on(const struct cluster *cluster, int32_t node);

#endif
