/* tests/support/sim_cluster.h -- three whole brokers that are also the voters, at 10.0.0.1 to 10.0.0.3, and a client on
 * a fourth simulated node. Node id N is hosts[N - 1]. Responses stay in the arena until the test ends. */
#ifndef RINGMAIN_TESTS_SUPPORT_SIM_CLUSTER_H
#define RINGMAIN_TESTS_SUPPORT_SIM_CLUSTER_H

#include "net/broker/control.h"
#include "net/client/client.h"
#include "tests/support/sim_broker.h"

enum { SIM_CLUSTER_NODES = 3 };

struct sim_cluster {
    struct sim *sim;
    struct sim_broker hosts[SIM_CLUSTER_NODES];
    struct client client;
    struct arena arena;
};

/* settings: "key=value", for every node. Runs until all are ready. The machines are like sim_broker_machine. */
void sim_cluster_open(struct sim_cluster *cluster, const char *const *settings, int count);
/* Stops the brokers that are running, and asserts that they leave nothing behind. */
void sim_cluster_close(struct sim_cluster *cluster);
struct control *sim_cluster_control(const struct sim_cluster *cluster, int32_t id);
int32_t sim_cluster_active_controller(const struct sim_cluster *cluster);
/* Cuts or repairs the links between a node and the other two. The client still reaches it. */
void sim_cluster_isolate(struct sim_cluster *cluster, int32_t id, bool is_cut);
void sim_cluster_ask(struct sim_cluster *cluster, int32_t id, int16_t api_key, const void *request, void *response);

#endif
