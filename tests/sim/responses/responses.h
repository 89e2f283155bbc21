/* tests/sim/responses/responses.h -- K48: every Fetch, ListOffsets, Produce and Metadata response to a client follows
 * the rules of docs/responses.md. The bytes are read from the simulated network, so no client has to take part. A
 * violation ends the process. */
#ifndef RINGMAIN_TESTS_SIM_RESPONSES_RESPONSES_H
#define RINGMAIN_TESTS_SIM_RESPONSES_RESPONSES_H

#include "tests/sim/host.h"

/* Until sim_close. The hosts may be opened later. */
void responses_watch(struct sim *sim, const struct host *hosts, int host_count);

#endif
