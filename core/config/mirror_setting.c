#include "core/config/mirror_setting.h"

#include "core/config/config.h"
#include "io/base/hash.h"

#include <ctype.h>

enum { TOPIC_ID_LENGTH = 22 };

static bool mirror_setting_is_word(struct slice text, const char *punctuation)
{
    for (size_t i = 0; i < text.length; i++)
        if (!isalnum(text.data[i]) && memchr(punctuation, text.data[i], strlen(punctuation)) == NULL)
            return false;
    return true;
}

bool mirror_name_is_valid(struct slice name)
{
    return name.length > 0 && name.length <= MIRROR_NAME_MAX && mirror_setting_is_word(name, "._-");
}

bool mirror_setting_parse(struct slice value, struct mirror_setting *setting)
{
    if (value.length <= TOPIC_ID_LENGTH)
        return false;
    const uint8_t *last = value.data + value.length - TOPIC_ID_LENGTH - 1;
    const uint8_t *first = memchr(value.data, '/', (size_t)(last - value.data));
    if (first == NULL || *last != '/')
        return false;
    *setting = (struct mirror_setting){.name = slice_of(value.data, (size_t)(first - value.data)),
                                       .cluster_id = slice_of(first + 1, (size_t)(last - first - 1)),
                                       .topic_id = slice_of(last + 1, TOPIC_ID_LENGTH)};
    return mirror_name_is_valid(setting->name) && mirror_setting_is_word(setting->topic_id, "_-");
}

uint64_t mirror_setting_hash(struct slice value)
{
    return hash_bytes(value.data, value.length, 0) | 1;
}

struct slice mirror_setting_name(const struct config_setting *overrides, int count)
{
    struct mirror_setting setting;
    for (int i = 0; i < count; i++)
        if (strcmp(overrides[i].name, MIRROR_SETTING) == 0 &&
            mirror_setting_parse(slice_trim(slice_from_string(overrides[i].value)), &setting))
            return setting.name;
    return SLICE_LITERAL("");
}
