/* io/sim/sim_tap.h -- shows a test the bytes of every simulated connection, at the moment when they are sent.
 *
 * A tap takes no time and no random number, so it does not change a run. Memory: the tap is its user's. */
#ifndef RINGMAIN_IO_SIM_SIM_TAP_H
#define RINGMAIN_IO_SIM_SIM_TAP_H

#include "io/base/bytes.h"
#include "io/sim/sim.h"

struct sim_tapped {
    int connection; /* a small number that is never used twice */
    uint16_t port;  /* the server's */
    bool is_from_client;
    const struct sim_node *sender;
    struct slice bytes;
};

struct sim_tap {
    void (*sent)(struct sim_tap *tap, const struct sim_tapped *tapped);
    void (*closed)(struct sim_tap *tap); /* inside sim_close */
};

void sim_set_tap(struct sim *sim, struct sim_tap *tap); /* before the first connection */

#endif
