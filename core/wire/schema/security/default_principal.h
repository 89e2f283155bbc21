/* core/wire/schema/security/default_principal.h -- the principal in an Envelope. How a table reads: core/wire/wire.h.
 * */
#ifndef RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DEFAULT_PRINCIPAL_H
#define RINGMAIN_CORE_WIRE_SCHEMA_SECURITY_DEFAULT_PRINCIPAL_H

#include "core/wire/wire.h"

#define DEFAULT_PRINCIPAL_DATA(ONE, LIST, MANY, PART, M)                                                               \
    ONE(M, str, type, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, str, name, 0, LAST, NEVER, UNTAGGED, 0)                                                                     \
    ONE(M, bool, token_authenticated, 0, LAST, NEVER, UNTAGGED, 0)
WIRE_STRUCT(default_principal_data, DEFAULT_PRINCIPAL_DATA)

WIRE_SCHEMA(default_principal_data, DefaultPrincipalData, -1, 0, 0, 0)

#endif
