/* core/config/mirror_setting.h -- the topic setting ringmain.mirror=NAME/CLUSTER_ID/TOPIC_ID, which names the mirror
 * that writes a topic, and the source of its records.
 *
 * Pure; any thread. Memory: the results point into the value.
 */
#ifndef RINGMAIN_CORE_CONFIG_MIRROR_SETTING_H
#define RINGMAIN_CORE_CONFIG_MIRROR_SETTING_H

#include "io/base/bytes.h"

#define MIRROR_SETTING "ringmain.mirror"
/* A node that enforces the setting registers this feature, with level 0 only. Any controller stores it. */
#define MIRROR_FEATURE "ringmain.mirror"

enum { MIRROR_NAME_MAX = 100 };

struct config_setting;

struct mirror_setting {
    struct slice name;
    struct slice cluster_id; /* may be empty or contain slashes */
    struct slice topic_id;   /* 22 characters; all are A if the source has no topic ids */
};

bool mirror_name_is_valid(struct slice name);
bool mirror_setting_parse(struct slice value, struct mirror_setting *setting) MUST_CHECK;
/* The value as struct topic_config has it in `mirror`. It is never 0, which means that a topic is not mirrored. */
uint64_t mirror_setting_hash(struct slice value);
/* The mirror's name in a topic's overrides. It is empty if the topic is not mirrored. */
struct slice mirror_setting_name(const struct config_setting *overrides, int count);

#endif
