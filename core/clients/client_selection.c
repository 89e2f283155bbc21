#include "core/clients/client_selection.h"

static bool client_selection_take_line(struct slice *text, struct slice *line)
{
    const uint8_t *end = text->length > 0 ? memchr(text->data, '\n', text->length) : NULL;
    if (end == NULL)
        return false;
    *line = slice_of(text->data, (size_t)(end - text->data));
    *text = slice_of(end + 1, text->length - line->length - 1);
    return true;
}

bool client_selection_parse(struct client_selection *selection, struct slice text)
{
    if (!client_selection_take_line(&text, &selection->address) || !client_selection_take_line(&text, &selection->user))
        return false;
    selection->client_id = text;
    return true;
}

bool client_selection_has_id(const struct client_selection *selection, const struct client_key *key)
{
    struct slice wanted = selection->client_id;
    if (wanted.length == 0)
        return true;
    bool is_prefix = wanted.data[wanted.length - 1] == '*';
    size_t length = MIN(wanted.length - is_prefix, CLIENT_ID_SIZE - 1);
    return memcmp(key->client_id, wanted.data, length) == 0 && (is_prefix || key->client_id[length] == '\0');
}

/* `text` may be truncated to its size. */
static bool client_selection_has_text(struct slice wanted, const char *text, size_t size)
{
    return wanted.length == 0 || slice_equal_string(slice_of(wanted.data, MIN(wanted.length, size - 1)), text);
}

bool client_selection_may_match(const struct client_selection *selection, const struct client_key *key)
{
    size_t length = strlen(key->client_id);
    if (key->address[0] == '\0')
        return true;
    if (!client_selection_has_text(selection->address, key->address, sizeof key->address) ||
        !client_selection_has_text(selection->user, key->user, sizeof key->user))
        return false;
    return client_selection_has_id(selection, key) || (key->is_merged && selection->client_id.length >= length &&
                                                       memcmp(selection->client_id.data, key->client_id, length) == 0);
}
