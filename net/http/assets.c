#include "net/http/assets.h"

#include "io/base/check.h"

#include <string.h>

#define SCRIPT "text/javascript; charset=utf-8"

/* clang-format off */
#define ASSETS(X)                                                   \
    X(page,    "/",            "index.html",  "text/html; charset=utf-8") \
    X(style,   "/console.css", "console.css", "text/css; charset=utf-8")  \
    X(icon,    "/icon.svg",    "icon.svg",    "image/svg+xml")      \
    X(app,     "/app.js",      "app.js",      SCRIPT)               \
    X(model,   "/model.js",    "model.js",    SCRIPT)               \
    X(format,  "/format.js",   "format.js",   SCRIPT)               \
    X(widgets, "/widgets.js",  "widgets.js",  SCRIPT)               \
    X(patch,   "/patch.js",    "patch.js",    SCRIPT)               \
    X(chart,   "/chart.js",    "chart.js",    SCRIPT)               \
    X(nodes,   "/nodes.js",    "nodes.js",    SCRIPT)               \
    X(topics,  "/topics.js",   "topics.js",   SCRIPT)               \
    X(records, "/records.js",  "records.js",  SCRIPT)               \
    X(search,  "/search.js",   "search.js",   SCRIPT)               \
    X(steps, "/steps.js", "steps.js", SCRIPT)                       \
    X(follow, "/follow.js", "follow.js", SCRIPT)                    \
    X(json_tree, "/json_tree.js", "json_tree.js", SCRIPT)           \
    X(record_query, "/record_query.js", "record_query.js", SCRIPT)  \
    X(record_content, "/record_content.js", "record_content.js", SCRIPT) \
    X(record_chips, "/record_chips.js", "record_chips.js", SCRIPT)  \
    X(record_status, "/record_status.js", "record_status.js", SCRIPT) \
    X(record_table, "/record_table.js", "record_table.js", SCRIPT)  \
    X(record_view, "/record_view.js", "record_view.js", SCRIPT)     \
    X(record_page, "/record_page.js", "record_page.js", SCRIPT)     \
    X(record_export, "/record_export.js", "record_export.js", SCRIPT) \
    X(export_formats, "/export_formats.js", "export_formats.js", SCRIPT) \
    X(field_picker, "/field_picker.js", "field_picker.js", SCRIPT)  \
    X(search_form, "/search_form.js", "search_form.js", SCRIPT)     \
    X(records_style, "/records.css", "records.css", "text/css; charset=utf-8") \
    X(commands, "/commands.js", "commands.js", SCRIPT)              \
    X(sql_command, "/sql_command.js", "sql_command.js", SCRIPT)     \
    X(schemas, "/schemas.js",  "schemas.js",  SCRIPT)               \
    X(acls,    "/acls.js",     "acls.js",     SCRIPT)               \
    X(clients, "/clients.js",  "clients.js",  SCRIPT)               \
    X(traffic, "/traffic.js",  "traffic.js",  SCRIPT)               \
    X(balancer, "/balancer.js", "balancer.js", SCRIPT)              \
    X(actions, "/actions.js", "actions.js", SCRIPT)                 \
    X(dialog, "/dialog.js", "dialog.js", SCRIPT)                    \
    X(schema_example, "/schema_example.js", "schema_example.js", SCRIPT) \
    X(part_editor, "/part_editor.js", "part_editor.js", SCRIPT)     \
    X(produce_dialog, "/produce_dialog.js", "produce_dialog.js", SCRIPT) \
    X(retention_loss, "/retention_loss.js", "retention_loss.js", SCRIPT) \
    X(topic_dialog, "/topic_dialog.js", "topic_dialog.js", SCRIPT)  \
    X(reset_dialog, "/reset_dialog.js", "reset_dialog.js", SCRIPT)  \
    X(settings, "/settings.js", "settings.js", SCRIPT)              \
    X(lag_history, "/lag_history.js", "lag_history.js", SCRIPT)     \
    X(topic_page, "/topic_page.js", "topic_page.js", SCRIPT)        \
    X(dialog_style, "/dialog.css", "dialog.css", "text/css; charset=utf-8") \
    X(groups,  "/groups.js",   "groups.js",   SCRIPT)

#define EMBED(name, path, file, type)                               \
    __asm__(".pushsection .rodata\n"                                \
            ".globl asset_" #name "_start, asset_" #name "_end\n"   \
            "asset_" #name "_start: .incbin \"net/http/console/" file "\"\n" \
            "asset_" #name "_end:\n"                                \
            ".popsection");                                         \
    extern const char asset_##name##_start[] __attribute__((visibility("hidden"))); \
    extern const char asset_##name##_end[] __attribute__((visibility("hidden")));
#define ROW(name, path, file, type) {path, type, asset_##name##_start, asset_##name##_end},

ASSETS(EMBED)
static const struct asset assets[] = {ASSETS(ROW)};
/* clang-format on */

const struct asset *asset_find(const char *path)
{
    for (size_t i = 0; i < COUNT_OF(assets); i++)
        if (strcmp(assets[i].path, path) == 0)
            return &assets[i];
    return NULL;
}
