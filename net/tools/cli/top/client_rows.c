#include "net/tools/cli/top/client_rows.h"

#include "core/wire/text.h"

const char *const client_rows_headings[CLIENT_TEXT_COUNT] = {"USER", "CLIENT ID", "ADDRESS", "SOFTWARE"};
const char client_rows_unsupported[] = "It is Apache Kafka or an older Ringmain.";

void client_rows_read_name(const struct json *row, struct client_key *key, struct client_software *software)
{
    key->is_node = json_get_bool(row, "is_node");
    key->is_merged = json_get_bool(row, "is_merged");
    client_text_set(key->user, sizeof key->user, json_get_slice(row, "user"));
    client_text_set(key->client_id, sizeof key->client_id, json_get_slice(row, "client_id"));
    client_text_set(key->address, sizeof key->address, json_get_slice(row, "address"));
    client_text_set(software->name, sizeof software->name, json_get_slice(row, "software_name"));
    client_text_set(software->version, sizeof software->version, json_get_slice(row, "software_version"));
}

const char *client_rows_text(const struct client_key *key, const struct client_software *software, int which,
                             char text[CLI_CELL_SIZE])
{
    const char *const texts[CLIENT_TEXT_COUNT] = {
        key->user, CLI_CELL("%s%s%s", key->client_id, key->is_merged ? "*" : "", key->is_node ? " (node)" : ""),
        key->address[0] != '\0' ? key->address : "(all others)",
        software->name[0] != '\0' ? CLI_CELL("%s/%s", software->name, software->version) : ""};
    return text_printable(slice_from_string(texts[which][0] != '\0' ? texts[which] : "-"), text, CLI_CELL_SIZE);
}
