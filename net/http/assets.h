/* net/http/assets.h -- the files of net/http/console, which the assembler embeds in the binary. Any thread. */
#ifndef RINGMAIN_NET_HTTP_ASSETS_H
#define RINGMAIN_NET_HTTP_ASSETS_H

struct asset {
    const char *path, *content_type;
    const char *start, *end;
};

const struct asset *asset_find(const char *path); /* NULL: there is none */

#endif
