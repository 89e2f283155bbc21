/* The rules for Metadata responses. */
#include "io/base/array.h"
#include "tests/sim/responses/exchange.h"

enum { VERSION_CONTROLLER = 1, VERSION_OFFLINE = 5, VERSION_LEADER_EPOCH = 7, VERSION_TOPIC_ID = 10 };

typedef struct metadata_response_metadata_response_partition described;

static int count_brokers(const struct exchange *exchange, int32_t node_id)
{
    const struct metadata_response *response = exchange->response;
    int count = 0;
    EACH (broker, response->brokers)
        count += broker->node_id == node_id;
    return count;
}

static bool is_offline(const described *partition, int32_t id)
{
    return ids_contain(partition->offline_replicas.items, partition->offline_replicas.count, id);
}

static void check_nodes(const struct exchange *exchange, const described *partition, const int32_t *ids, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        RULE(exchange, "metadata-replicas", !ids_contain(ids, i, ids[i]));
        RULE(exchange, "metadata-replicas",
             ids_contain(partition->replica_nodes.items, partition->replica_nodes.count, ids[i]));
        RULE(exchange, "metadata-replicas",
             exchange->version < VERSION_OFFLINE || count_brokers(exchange, ids[i]) > 0 ||
                 is_offline(partition, ids[i]));
    }
}

static void check_described(const struct exchange *exchange, const described *partition)
{
    int32_t leader = partition->leader_id;
    check_nodes(exchange, partition, partition->replica_nodes.items, partition->replica_nodes.count);
    check_nodes(exchange, partition, partition->isr_nodes.items, partition->isr_nodes.count);
    check_nodes(exchange, partition, partition->offline_replicas.items, partition->offline_replicas.count);
    RULE(exchange, "metadata-no-leader",
         (leader == -1) == (partition->error_code == KAFKA_ERROR_LEADER_NOT_AVAILABLE ||
                            partition->error_code == KAFKA_ERROR_LISTENER_NOT_FOUND));
    if (leader == -1)
        return;
    RULE(exchange, "metadata-leader", count_brokers(exchange, leader) > 0);
    RULE(exchange, "metadata-leader", !is_offline(partition, leader));
    RULE(exchange, "metadata-leader", ids_contain(partition->isr_nodes.items, partition->isr_nodes.count, leader));
    RULE(exchange, "metadata-leader", exchange->version < VERSION_LEADER_EPOCH || partition->leader_epoch >= 0);
}

static void check_topic(const struct exchange *exchange, const struct metadata_response_metadata_response_topic *topic)
{
    if (topic->error_code != KAFKA_ERROR_NONE) {
        RULE(exchange, "metadata-topic", topic->partitions.count == 0);
        return;
    }
    RULE(exchange, "metadata-topic", topic->name.length > 0 && topic->partitions.count > 0);
    RULE(exchange, "metadata-topic", exchange->version < VERSION_TOPIC_ID || !uuid_is_zero(topic->topic_id));
    EACH (partition, topic->partitions) {
        int32_t index = partition->partition_index;
        RULE(exchange, "metadata-topic", index >= 0 && index < topic->partitions.count);
        EACH (other, topic->partitions)
            RULE(exchange, "metadata-topic", other == partition || other->partition_index != index);
        check_described(exchange, partition);
    }
}

void metadata_rules_check(const struct exchange *exchange)
{
    const struct metadata_request *request = exchange->request;
    const struct metadata_response *response = exchange->response;
    EACH (broker, response->brokers)
        RULE(exchange, "metadata-brokers",
             count_brokers(exchange, broker->node_id) == 1 && broker->host.length > 0 && broker->port > 0);
    if (exchange->version >= VERSION_CONTROLLER)
        RULE(exchange, "metadata-brokers",
             response->brokers.count == 0 ? response->controller_id == -1
                                          : count_brokers(exchange, response->controller_id) == 1);
    EACH (wanted, request->topics) {
        int count = 0;
        EACH (topic, response->topics)
            count += uuid_is_zero(wanted->topic_id) ? slice_equal(topic->name, wanted->name)
                                                    : uuid_equal(topic->topic_id, wanted->topic_id);
        RULE(exchange, "metadata-entries", count == 1);
    }
    EACH (topic, response->topics)
        check_topic(exchange, topic);
}
