#include "io/real/host/own_name.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

/* Higher is better; 0: nobody else can use it. */
static int rank(const struct ifaddrs *at)
{
    if (at->ifa_addr == NULL || (at->ifa_flags & IFF_UP) == 0 || (at->ifa_flags & IFF_LOOPBACK) != 0)
        return 0;
    if (at->ifa_addr->sa_family == AF_INET)
        return 2;
    if (at->ifa_addr->sa_family != AF_INET6)
        return 0;
    return !IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)at->ifa_addr)->sin6_addr);
}

static void reachable_address(char name[OWN_NAME_SIZE])
{
    struct ifaddrs *all = NULL;
    const struct ifaddrs *best = NULL;
    snprintf(name, OWN_NAME_SIZE, "localhost");
    if (getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *at = all; at != NULL; at = at->ifa_next)
        if (rank(at) > (best == NULL ? 0 : rank(best)))
            best = at;
    if (best != NULL) {
        socklen_t length =
            best->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
        if (getnameinfo(best->ifa_addr, length, name, OWN_NAME_SIZE, NULL, 0, NI_NUMERICHOST) != 0)
            snprintf(name, OWN_NAME_SIZE, "localhost");
    }
    freeifaddrs(all);
}

static bool is_localhost(const char *name)
{
    return name[0] == '\0' || strncasecmp(name, "localhost", 9) == 0 || strncasecmp(name, "ip6-l", 5) == 0;
}

void own_name(char name[OWN_NAME_SIZE])
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_CANONNAME};
    struct addrinfo *found = NULL;
    char host[OWN_NAME_SIZE] = "";
    if (gethostname(host, sizeof(host) - 1) != 0 || is_localhost(host) ||
        getaddrinfo(host, NULL, &hints, &found) != 0) {
        reachable_address(name);
        return;
    }
    const char *canonical = found->ai_canonname;
    snprintf(name, OWN_NAME_SIZE, "%s", canonical == NULL || is_localhost(canonical) ? host : canonical);
    freeaddrinfo(found);
}

bool own_address(const struct io_address *address)
{
    struct sockaddr_in ipv4 = {.sin_family = AF_INET};
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_scope_id = address->scope};
    memcpy(&ipv4.sin_addr, address->bytes, 4);
    memcpy(&ipv6.sin6_addr, address->bytes, 16);
    int fd = socket(address->is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    int result = address->is_ipv6 ? bind(fd, (const struct sockaddr *)&ipv6, sizeof(ipv6))
                                  : bind(fd, (const struct sockaddr *)&ipv4, sizeof(ipv4));
    bool is_own = result == 0 || errno != EADDRNOTAVAIL;
    close(fd);
    return is_own;
}
