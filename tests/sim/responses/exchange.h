/* tests/sim/responses/exchange.h -- a decoded request with its response, and the rules for each API. */
#ifndef RINGMAIN_TESTS_SIM_RESPONSES_EXCHANGE_H
#define RINGMAIN_TESTS_SIM_RESPONSES_EXCHANGE_H

#include "core/wire/error.h"
#include "core/wire/messages.h"
#include "tests/sim/host.h"

/* The partitions of a connection's fetch session, or of its last full request. Zero-initialize, and free `items`. */
struct fetch_places {
    struct fetch_place *items;
    int count;
    int32_t session_id;
};

struct exchange {
    const struct host *host;
    int16_t version;
    const void *request, *response;
    struct fetch_places *places;
};

_Noreturn void exchange_fail(const struct exchange *exchange, const char *rule, const char *condition);

#define RULE(exchange, rule, condition) ((condition) ? (void)0 : exchange_fail(exchange, rule, #condition))

/* Visits the items of a message's array. */
#define EACH(item, array)                                                                                              \
    for (const typeof(*(array).items) *(item) = (array).items; (item) - (array).items < (array).count; (item)++)

void fetch_rules_check(const struct exchange *exchange);
void list_offsets_rules_check(const struct exchange *exchange);
void produce_rules_check(const struct exchange *exchange);
void metadata_rules_check(const struct exchange *exchange);

#endif
