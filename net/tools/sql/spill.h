/* net/tools/sql/spill.h -- the only files that SQLite may open: temporary ones, up to a total size.
 *
 * It wraps SQLite's default VFS, which creates them with mode 0600 and unlinks them at once. A file with a name is
 * refused. Reads and writes poll for signals, because SQLite calls no progress handler while it merges a sort.
 */
#ifndef RINGMAIN_NET_TOOLS_SQL_SPILL_H
#define RINGMAIN_NET_TOOLS_SQL_SPILL_H

#include "net/tools/sql/session.h"

#define SQL_SPILL_VFS "ringmain-spill"

/* After sql_sqlite_start. False: see session->why. */
bool sql_spill_start(struct sql_session *session) MUST_CHECK;
void sql_spill_stop(struct sql_session *session);

#endif
