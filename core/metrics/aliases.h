/* core/metrics/aliases.h -- further names under which public dashboards read the same MBeans of Kafka.
 *
 * Each set of jmx_exporter rules names them differently. Strimzi's names are always exported, and Confluent's with
 * ringmain.metrics.names=confluent. Pure data.
 */
#ifndef RINGMAIN_CORE_METRICS_ALIASES_H
#define RINGMAIN_CORE_METRICS_ALIASES_H

#include <stdbool.h>

struct metric_alias {
    const char *family, *alias;
    bool is_confluent;
};

extern const struct metric_alias metric_aliases[];
extern const int metric_alias_count;

#endif
