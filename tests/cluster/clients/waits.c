/* How long an acks=all producer waits: one record each 5 ms to partition 0, and for each "sent acknowledged" in
 * milliseconds since 1970. Settings are librdkafka's own, but it connects again after 1 s at most, as the Java client,
 * instead of 10.
 *       usage: waits BOOTSTRAP TOPIC FILE SOCKET-TIMEOUT-MS, until SIGTERM */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

static FILE *file;
static volatile sig_atomic_t stopping;

static void on_signal(int number)
{
    (void)number;
    stopping = 1;
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    int64_t sent;
    memcpy(&sent, m->payload, sizeof sent);
    if (m->err == RD_KAFKA_RESP_ERR_NO_ERROR)
        fprintf(file, "%lld %lld\n", (long long)sent, (long long)now_ms());
}

int main(int argc, char **argv)
{
    char why[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    file = argc == 5 ? fopen(argv[3], "w") : NULL;
    if (file == NULL || rd_kafka_conf_set(conf, "bootstrap.servers", argv[1], why, sizeof why) != RD_KAFKA_CONF_OK ||
        rd_kafka_conf_set(conf, "reconnect.backoff.max.ms", "1000", why, sizeof why) != RD_KAFKA_CONF_OK ||
        rd_kafka_conf_set(conf, "socket.timeout.ms", argv[4], why, sizeof why) != RD_KAFKA_CONF_OK ||
        rd_kafka_conf_set(conf, "log_level", "0", why, sizeof why) != RD_KAFKA_CONF_OK)
        return 2;
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    if (rk == NULL)
        return 2;
    signal(SIGTERM, on_signal);
    while (!stopping) {
        int64_t sent = now_ms();
        rd_kafka_producev(rk, RD_KAFKA_V_TOPIC(argv[2]), RD_KAFKA_V_PARTITION(0), RD_KAFKA_V_VALUE(&sent, sizeof sent),
                          RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
        rd_kafka_poll(rk, 5);
    }
    rd_kafka_flush(rk, 30000);
    fclose(file);
    return 0;
}
