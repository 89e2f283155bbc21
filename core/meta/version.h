/* core/meta/version.h -- the levels of the feature metadata.version at which something that we depend on begins.
 *
 * The level of a cluster is image->metadata_version. It bounds what may be written to the metadata log, because every
 * Apache Kafka node rewrites its whole image at that level when it starts and stops if something does not fit.
 * Rules: Kafka's MetadataVersion (KIP-778).
 */
#ifndef RINGMAIN_CORE_META_VERSION_H
#define RINGMAIN_CORE_META_VERSION_H

#define METADATA_VERSION_FEATURE "metadata.version"

enum {
    METADATA_VERSION_ZK_MIGRATION = 8,            /* 3.4-IV0 */
    METADATA_VERSION_SCRAM = 11,                  /* 3.5-IV2 */
    METADATA_VERSION_ISR_SHRINK_KEEPS_EPOCH = 12, /* 3.6-IV0: before it, a smaller ISR bumps the leader epoch */
    METADATA_VERSION_DELEGATION_TOKENS = 14,      /* 3.6-IV2 */
    METADATA_VERSION_REGISTER_CONTROLLER = 15,    /* 3.7-IV0 (KIP-919) */
    METADATA_VERSION_DIRECTORIES = 17,            /* 3.7-IV2: log directories of brokers and replicas (KIP-858) */
    METADATA_VERSION_ELR = 23,                    /* 4.0-IV1: eligible leader replicas (KIP-966) */
    METADATA_VERSION_CORDONS = 30,                /* 4.3-IV0: cordoned log directories (KIP-1066) */
    METADATA_VERSION_UNREGISTER_CONTROLLER = 33,  /* 4.4-IV2 */
};

#endif
