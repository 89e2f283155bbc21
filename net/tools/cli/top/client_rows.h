/* net/tools/cli/top/client_rows.h -- how the tables of clients and of their traffic read and print a client's name.
 *
 * Threads: the command line's. Memory: the caller's.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_CLIENT_ROWS_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_CLIENT_ROWS_H

#include "core/clients/client_summary.h"
#include "core/json/json_tree.h"
#include "net/tools/cli/table.h"

enum client_text { CLIENT_TEXT_USER, CLIENT_TEXT_ID, CLIENT_TEXT_ADDRESS, CLIENT_TEXT_SOFTWARE, CLIENT_TEXT_COUNT };

extern const char *const client_rows_headings[CLIENT_TEXT_COUNT];
extern const char client_rows_unsupported[]; /* why a broker has no such table */

/* The reverse of client_key_write. */
void client_rows_read_name(const struct json *row, struct client_key *key, struct client_software *software);
/* which: an enum client_text. Returns a printable text. */
const char *client_rows_text(const struct client_key *key, const struct client_software *software, int which,
                             char text[CLI_CELL_SIZE]);

#endif
