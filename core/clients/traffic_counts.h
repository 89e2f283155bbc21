/* core/clients/traffic_counts.h -- what is counted for a pair of client and topic (traffic_table.h). */
#ifndef RINGMAIN_CORE_CLIENTS_TRAFFIC_COUNTS_H
#define RINGMAIN_CORE_CLIENTS_TRAFFIC_COUNTS_H

#include <stdint.h>

struct traffic_counts {
    uint64_t bytes, records;
    uint64_t errors; /* partitions for which a response had an error */
};

static inline void traffic_counts_add(struct traffic_counts *sum, const struct traffic_counts *counts)
{
    sum->bytes += counts->bytes;
    sum->records += counts->records;
    sum->errors += counts->errors;
}

#endif
