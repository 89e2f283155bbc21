#include "core/config/internal.h"
#include "core/config/listener_keys.h"
#include "io/base/host_port.h"
#include "io/base/words.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct endpoint {
    char *name;
    char *host;
    uint16_t port;
};

struct load {
    struct broker_config *config;
    struct arena *arena;
    struct config_problems *problems;
    const struct config_settings *node;
    const struct config_layers *layers;
    enum err err;
};

static void complain(struct load *load, const char *key, const char *text, struct slice what)
{
    enum err err =
        config_problem_add(load->problems, load->arena, true, config_line_of(load->node, key), "%s: '%.*s' %s", key,
                           (int)MIN(what.length, 200), (const char *)what.data, text);
    if (load->err == ERR_OK)
        load->err = err;
}

static char *upper_case(struct arena *arena, struct slice text)
{
    char *copy = arena_string(arena, text.data, text.length);
    for (char *c = copy; c != NULL && *c != '\0'; c++)
        *c = (char)toupper((unsigned char)*c);
    return copy;
}

bool config_is_any_host(const char *host)
{
    return host[strspn(host, "0:.")] == '\0'; /* "", 0.0.0.0, ::, 0:0:0:0:0:0:0:0 */
}

/* What is wrong with a host; NULL: nothing that can be seen. Kafka takes the same characters. */
static const char *host_problem(struct slice host)
{
    int colons = 0;
    bool is_ipv6 = true;
    for (size_t i = 0; i < host.length; i++) {
        uint8_t c = host.data[i];
        if (c == '%' && colons > 1) /* fe80::1%eth0 */
            break;
        if (c < 0x80 && strchr("$<>{}()%", c) != NULL)
            return "has an unresolved placeholder as its host; write the host name or IP address";
        if (!(c < 0x80 && (isalnum(c) || strchr("-._:", c) != NULL)))
            return "does not have a valid host name or IP address";
        colons += c == ':';
        is_ipv6 = is_ipv6 && (isxdigit(c) || c == ':' || c == '.');
    }
    return colons == 0 || (colons > 1 && is_ipv6) ? NULL : "does not have a valid host name or IP address";
}

const char *config_parse_address(struct slice text, struct slice *host, uint16_t *port)
{
    const char *problem = host_port_parse(text, host, port);
    return problem != NULL ? problem : host_problem(*host);
}

/* NAME://host:port, NAME://[v6]:port, NAME://:port */
static bool parse_endpoint(struct load *load, const char *key, struct slice item, struct endpoint *endpoint)
{
    const uint8_t *at = memmem(item.data, item.length, "://", 3);
    struct slice host, rest = at == NULL ? SLICE_NULL : slice_of(at + 3, item.length - (size_t)(at + 3 - item.data));
    if (at == NULL || at == item.data || rest.length == 0 || memchr(rest.data, ':', rest.length) == NULL) {
        complain(load, key, "is not of the form NAME://host:port", item);
        return false;
    }
    const char *problem = config_parse_address(rest, &host, &endpoint->port);
    if (problem != NULL) {
        complain(load, key, problem, item);
        return false;
    }
    endpoint->name = upper_case(load->arena, slice_of(item.data, (size_t)(at - item.data)));
    endpoint->host = arena_string(load->arena, host.data, host.length);
    if (endpoint->name == NULL || endpoint->host == NULL)
        load->err = ERR_NO_MEMORY;
    return load->err == ERR_OK;
}

static int parse_endpoints(struct load *load, const char *key, const char *text, struct endpoint **endpoints)
{
    int count = 0, capacity = 1;
    struct slice item;
    for (const char *c = text; *c != '\0'; c++)
        capacity += *c == ',';
    *endpoints = ARENA_ARRAY(load->arena, struct endpoint, (size_t)capacity);
    if (*endpoints == NULL) {
        load->err = ERR_NO_MEMORY;
        return 0;
    }
    while (config_next_item(&text, &item) && load->err == ERR_OK) {
        if (!parse_endpoint(load, key, item, &(*endpoints)[count]))
            continue;
        for (int i = 0; i < count; i++)
            if (strcmp((*endpoints)[i].name, (*endpoints)[count].name) == 0)
                complain(load, key, "names a listener twice", item);
        count++;
    }
    return count;
}

bool config_list_has(const char *list, const char *name)
{
    struct slice item;
    while (config_next_item(&list, &item))
        if (words_equal(item, name))
            return true;
    return false;
}

static bool security_named(struct slice name, enum config_security *security)
{
    static const char *const names[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if (words_equal(name, names[i])) {
            *security = (enum config_security)i;
            return true;
        }
    return false;
}

/* The entry NAME:PROTOCOL of listener.security.protocol.map for a name, and its protocol; null if there is none. */
static struct slice security_entry(const char *map, const char *name, struct slice *protocol)
{
    struct slice item;
    while (config_next_item(&map, &item)) {
        const uint8_t *colon = memchr(item.data, ':', item.length);
        size_t length = colon == NULL ? 0 : (size_t)(colon - item.data);
        struct slice who = slice_trim(slice_of(item.data, length));
        if (colon == NULL || who.length != strlen(name) || strncasecmp((const char *)who.data, name, who.length) != 0)
            continue;
        *protocol = slice_trim(slice_of(colon + 1, item.length - length - 1));
        return item;
    }
    return SLICE_NULL;
}

bool config_security_of(const struct broker_config *config, const char *listener, enum config_security *security)
{
    struct slice protocol;
    *security = CONFIG_PLAINTEXT;
    if (slice_is_null(security_entry(config->listener_security_protocol_map, listener, &protocol)))
        return config_list_has(config->controller_listener_names, listener);
    return security_named(protocol, security);
}

/* The protocol of a listener from the map. A controller listener is PLAINTEXT when the map was not touched. */
static bool security_of(struct load *load, const char *blamed, const char *name, bool is_controller,
                        enum config_security *security)
{
    static const char key[] = "listener.security.protocol.map";
    struct slice protocol, entry = security_entry(load->config->listener_security_protocol_map, name, &protocol);
    *security = CONFIG_PLAINTEXT;
    if (!slice_is_null(entry)) {
        if (security_named(protocol, security))
            return true;
        complain(load, key, "does not map to PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", entry);
        return false;
    }
    if (is_controller && config_setting(load->node, key) == NULL)
        return true;
    complain(load, blamed, "has no security protocol in listener.security.protocol.map", slice_from_string(name));
    return false;
}

static void advertise(struct load *load, struct config_listener *listener, const struct endpoint *advertised, int count)
{
    listener->advertised_host = config_is_any_host(listener->host) ? "" : listener->host;
    listener->advertised_port = listener->port;
    for (int i = 0; i < count; i++)
        if (strcmp(advertised[i].name, listener->name) == 0) {
            listener->advertised_host = advertised[i].host;
            listener->advertised_port = advertised[i].port;
            if (advertised[i].host[0] != '\0' && config_is_any_host(advertised[i].host))
                complain(
                    load, "advertised.listeners",
                    "is not an address that clients can connect to; use this host's name, or leave the host empty",
                    slice_from_string(advertised[i].host));
        }
}

static void make_listener(struct load *load, struct config_listener *listener, const struct endpoint *endpoint,
                          const struct endpoint *advertised, int advertised_count)
{
    *listener = (struct config_listener){.name = endpoint->name, .host = endpoint->host, .port = endpoint->port};
    listener->is_controller = config_list_has(load->config->controller_listener_names, endpoint->name);
    advertise(load, listener, advertised, advertised_count);
    security_of(load, "listeners", endpoint->name, listener->is_controller, &listener->security);
}

/* ---- limits of single listeners ---------------------------------------------------------------------------------- */

/* listener.name.<listener, lower case>.<key>: dynamic ones first, else what the broker has. */
static int32_t listener_limit(struct load *load, const char *listener, const char *key_name, int32_t of_broker)
{
    const struct config_key *key = config_broker_key(slice_from_string(key_name));
    const struct config_settings *layers[] = {load->layers->broker, load->layers->cluster, load->layers->node};
    char why[WHY_SIZE];
    char *name = arena_printf(load->arena, "listener.name.%s.%s", listener, key_name);
    for (char *c = name; c != NULL && *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (name == NULL) {
        load->err = ERR_NO_MEMORY;
        return of_broker;
    }
    for (size_t i = 0; i < COUNT_OF(layers); i++) {
        const char *text = config_setting(layers[i], name);
        bool is_static = layers[i] == load->node;
        if (text == NULL)
            continue;
        if (config_store_value(key, text, NULL, why))
            return (int32_t)strtol(text, NULL, 10);
        int line = is_static ? config_line_of(load->node, name) : CONFIG_LINE_DYNAMIC;
        enum err err = config_problem_add(load->problems, load->arena, is_static, line, "%s: %s", name, why);
        if (err != ERR_OK)
            load->err = err;
    }
    return of_broker;
}

/* The listener between brokers; alone, a broker may have named its listeners as it likes. Kafka spares it from the
 * limits of all listeners together when there are others. */
static int find_inter_broker(const struct broker_config *config, struct config_listener *listeners, int count)
{
    const char *name = config->inter_broker_listener_name != NULL ? config->inter_broker_listener_name
                                                                  : config->security_inter_broker_protocol;
    int open = 0, found = -1, first = -1;
    for (int i = 0; i < count; i++) {
        if (listeners[i].is_controller)
            continue;
        first = open++ == 0 ? i : first;
        if (strcasecmp(listeners[i].name, name) == 0)
            found = i;
    }
    if (found >= 0)
        listeners[found].is_spared = open > 1;
    return found >= 0 || config->names_others ? found : first;
}

/* The key selects the listener that is named after the protocol; without one, brokers must not fall back to less. */
static void check_inter_broker_protocol(struct load *load)
{
    static const char key[] = "security.inter.broker.protocol";
    const struct broker_config *config = load->config;
    struct slice name = slice_from_string(config->security_inter_broker_protocol);
    enum config_security wanted;
    if (config->is_broker && security_named(name, &wanted) && wanted != CONFIG_PLAINTEXT &&
        (config->inter_broker_listener < 0 ||
         config->listeners_parsed[config->inter_broker_listener].security != wanted))
        complain(load, key, "is not the protocol of the listener between brokers; check listeners", name);
}

static int find_controller_listener(const struct broker_config *config)
{
    const char *rest = config->controller_listener_names;
    struct slice first;
    if (config_next_item(&rest, &first))
        for (int i = 0; i < config->listener_count; i++) {
            const char *name = config->listeners_parsed[i].name;
            if (words_equal(first, name))
                return i;
        }
    return -1;
}

/* A broker has to speak to listeners that are not its own. */
static void check_controller_names(struct load *load)
{
    static const char key[] = "controller.listener.names";
    const char *rest = load->config->controller_listener_names;
    enum config_security security;
    struct slice item;
    while (load->err == ERR_OK && config_next_item(&rest, &item)) {
        char *name = upper_case(load->arena, item);
        if (name == NULL)
            load->err = ERR_NO_MEMORY;
        else
            security_of(load, key, name, true, &security);
    }
}

static void report_map(struct load *load, bool is_error, const char *listener, const char *text)
{
    static const char key[] = "listener.security.protocol.map";
    enum err err = config_problem_add(load->problems, load->arena, is_error, config_line_of(load->node, key),
                                      "%s: the listener %s %s", key, listener, text);
    if (load->err == ERR_OK)
        load->err = err;
}

/* Kafka uses a listener's last entry, and releases up to 0.4 the first, which stays in use if it protects no less. */
static void check_repeated_entries(struct load *load, const struct config_listener *listener)
{
    enum config_security last = listener->security;
    struct slice protocol, entry;
    for (const char *rest = load->config->listener_security_protocol_map;
         !slice_is_null(entry = security_entry(rest, listener->name, &protocol));
         rest = (const char *)entry.data + entry.length)
        security_named(protocol, &last);
    bool protects_less = (config_security_uses_tls(last) && !config_security_uses_tls(listener->security)) ||
                         (config_security_uses_sasl(last) && !config_security_uses_sasl(listener->security));
    if (last != listener->security)
        report_map(load, protects_less, listener->name, "has entries with different protocols; remove all but one");
}

/* Kafka does not start if the controller listener of a secured node has no entry. */
static void check_map(struct load *load)
{
    const struct broker_config *config = load->config;
    struct slice protocol;
    for (int i = 0; i < config->listener_count; i++) {
        const struct config_listener *listener = &config->listeners_parsed[i];
        if (!slice_is_null(security_entry(config->listener_security_protocol_map, listener->name, &protocol)))
            check_repeated_entries(load, listener);
        else if (load->problems->error_count == 0 && config_has_secured_listener(config))
            report_map(load, false, listener->name, "has no entry, so it uses PLAINTEXT and admits anybody");
    }
}

static void set_limits(struct load *load, struct config_listener *listener)
{
    listener->max_connections = listener_limit(load, listener->name, "max.connections", load->config->max_connections);
    listener->max_connection_creation_rate = listener_limit(load, listener->name, "max.connection.creation.rate",
                                                            load->config->max_connection_creation_rate);
}

enum err config_load_listeners(struct broker_config *config, struct arena *arena, struct config_problems *problems,
                               const struct config_layers *layers)
{
    struct load load = {config, arena, problems, layers->node, layers, ERR_OK};
    struct endpoint *bound = NULL, *advertised = NULL;
    int advertised_count = 0, open = 0;
    int count = parse_endpoints(&load, "listeners", config->listeners, &bound);
    if (config->advertised_listeners != NULL)
        advertised_count = parse_endpoints(&load, "advertised.listeners", config->advertised_listeners, &advertised);
    struct config_listener *listeners = ARENA_ARRAY(arena, struct config_listener, (size_t)count + 1);
    if (listeners == NULL || load.err != ERR_OK)
        return ERR_NO_MEMORY;
    for (int i = 0; i < count; i++) {
        make_listener(&load, &listeners[i], &bound[i], advertised, advertised_count);
        set_limits(&load, &listeners[i]);
        open += !listeners[i].is_controller;
        for (int k = 0; k < i; k++)
            if (bound[i].port != 0 && bound[i].port == bound[k].port &&
                (strcasecmp(bound[i].host, bound[k].host) == 0 ||
                 (config_is_any_host(bound[i].host) && config_is_any_host(bound[k].host))))
                complain(&load, "listeners", "uses the address of another listener", slice_from_string(bound[i].name));
    }
    for (int i = 0; i < advertised_count; i++) {
        bool known = false;
        for (int k = 0; k < count; k++)
            known = known || strcmp(bound[k].name, advertised[i].name) == 0;
        if (!known)
            complain(&load, "advertised.listeners", "is not one of the listeners",
                     slice_from_string(advertised[i].name));
    }
    if (open == 0 && config->is_broker && problems->error_count == 0)
        complain(&load, "listeners", "leaves no listener for clients", slice_from_string(config->listeners));
    if (config->inter_broker_listener_name != NULL && config->is_broker) {
        bool known = false;
        for (int k = 0; k < count; k++)
            known = known || strcasecmp(bound[k].name, config->inter_broker_listener_name) == 0;
        if (!known)
            complain(&load, "inter.broker.listener.name", "is not one of the listeners",
                     slice_from_string(config->inter_broker_listener_name));
    }
    config->listeners_parsed = listeners;
    config->listener_count = count;
    config->inter_broker_listener = find_inter_broker(config, listeners, count);
    check_inter_broker_protocol(&load);
    check_map(&load);
    config->controller_listener = find_controller_listener(config);
    if (!config->is_controller)
        check_controller_names(&load);
    return load.err == ERR_OK ? config_check_listener_keys(config, arena, problems, layers) : load.err;
}
