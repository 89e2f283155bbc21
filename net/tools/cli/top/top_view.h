/* net/tools/cli/top/top_view.h -- what `ringmain top` shows of two samples: a summary and tables, or JSON.
 *
 * Thread: the command line's. Memory: the caller's. Errors: those of standard output show in cli_flush.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_VIEW_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_VIEW_H

#include "net/tools/cli/top/clients.h"
#include "net/tools/cli/top/top_layout.h"
#include "net/tools/cli/top/top_sample.h"

enum { HOTTEST_MAX = 100 };

struct top_view {
    const struct top_pair *pair;
    const char *problem;             /* NULL: there is none */
    const struct clients *clients;   /* NULL: they cannot be read, or client_rows is 0 */
    int client_rows, partition_rows; /* at most HOTTEST_MAX */
};

/* Prints all of it, in lines of 80 columns. */
void top_view_print(const struct top_view *view);
/* Adds all but the problem to a layout. */
void top_view_lay_out(const struct top_view *view, struct top_layout *layout);
struct json *top_view_json(const struct top_pair *pair, const char *problem);

#endif
