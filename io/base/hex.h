/* io/base/hex.h -- hexadecimal digits. Pure; any thread. */
#ifndef RINGMAIN_IO_BASE_HEX_H
#define RINGMAIN_IO_BASE_HEX_H

#include <stdint.h>

/* 0 to 15 for a digit of either case, and -1 for any other byte. */
static inline int hex_digit_value(uint8_t byte)
{
    if (byte >= '0' && byte <= '9')
        return byte - '0';
    byte |= 0x20;
    return byte >= 'a' && byte <= 'f' ? byte - 'a' + 10 : -1;
}

#endif
