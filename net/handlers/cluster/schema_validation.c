/* A validated topic shows its producers which schema ids exist, and protects _schemas from deletion. So whoever turns
 * validation on must be allowed to read _schemas (net/handlers/table.c). */
#include "io/base/words.h"
#include "net/broker/shard.h"
#include "net/handlers/api.h"

/* The controller reads names and values up to a NUL byte. */
static struct slice schema_validation_text(struct message_node config, const char *field)
{
    struct slice text = *(const struct slice *)message_value(config, message_field(config, field));
    return slice_is_null(text) ? SLICE_LITERAL("") : slice_of(text.data, strnlen((const char *)text.data, text.length));
}

bool schema_validation_is_turned_on(const struct request *request, struct message_node element)
{
    const struct wire_field *type = message_field(element, "resource_type"), *list = message_field(element, "configs");
    if (type != NULL && *(const int8_t *)message_value(element, type) != CONFIG_RESOURCE_TOPIC)
        return false;
    const struct image_topic *topic =
        type == NULL ? NULL : image_topic_by_name(request->shard->image, message_name(element));
    bool has_keys = topic != NULL && topic->config.key_schema_validation;
    bool has_values = topic != NULL && topic->config.value_schema_validation;
    for (int32_t i = 0; i < ((const struct wire_array *)message_value(element, list))->count; i++) {
        struct message_node config = message_element(element, list, i);
        struct slice name = schema_validation_text(config, "name");
        struct slice value = slice_trim(schema_validation_text(config, "value"));
        bool is_off = (!has_keys && slice_equal_string(name, "confluent.key.schema.validation")) ||
                      (!has_values && slice_equal_string(name, "confluent.value.schema.validation"));
        if (is_off && value.length > 0 && !words_equal(value, "false"))
            return true;
    }
    return false;
}
