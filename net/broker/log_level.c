#include "net/broker/log_level.h"

#include "io/reactor/diag_change.h"
#include "net/broker/shard.h"
#include "replication/cluster/change_log.h"

void log_level_init(struct log_level *level, struct broker *broker)
{
    *level = (struct log_level){.broker = broker, .in_file = diag_level(broker_control(broker)->io)};
}

static void log_level_set(const struct log_level *level, enum diag_level wanted)
{
    for (int i = 0; i <= level->broker->data_shards; i++)
        diag_set_level(level->broker->shards[i].io, wanted);
}

static enum diag_level log_level_configured(const struct log_level *level)
{
    return level->has_dynamic ? level->dynamic : level->in_file;
}

void log_level_apply(struct log_level *level, const struct image *image)
{
    enum config_source source;
    enum diag_level dynamic = level->dynamic;
    config_effective(&image->layers, config_broker_key(SLICE_LITERAL("ringmain.log.level")), &source);
    bool has_dynamic = (source == CONFIG_SOURCE_DYNAMIC_BROKER || source == CONFIG_SOURCE_DYNAMIC_DEFAULT) &&
                       diag_level_parse(image->config->ringmain_log_level, &dynamic);
    if (has_dynamic == level->has_dynamic && dynamic == level->dynamic)
        return;
    level->has_dynamic = has_dynamic;
    level->dynamic = dynamic;
    log_level_set(level, log_level_configured(level));
}

void log_level_reload(struct log_level *level, enum diag_level in_file)
{
    struct io *io = broker_control(level->broker)->io;
    enum diag_level old = level->has_dynamic ? level->in_file : diag_level(io);
    if (old != in_file)
        change_log_level(io, "file", diag_level_name(old), diag_level_name(in_file),
                         level->has_dynamic ? "cause=SIGHUP effect=\"none while it is also set dynamically\""
                                            : "cause=SIGHUP");
    level->in_file = in_file;
    log_level_set(level, log_level_configured(level));
}

void log_level_set_root_logger(struct log_level *level, enum diag_level wanted, const char *client)
{
    struct io *io = broker_control(level->broker)->io;
    if (wanted != diag_level(io))
        change_log_level(io, "broker-logger name=root", diag_level_name(diag_level(io)), diag_level_name(wanted),
                         client);
    log_level_set(level, wanted);
}
