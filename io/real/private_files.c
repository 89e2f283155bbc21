#include "io/real/private_files.h"

#include <sys/stat.h>

unsigned private_files_begin(void)
{
    return umask(S_IRWXG | S_IRWXO);
}

void private_files_end(unsigned previous_mask)
{
    umask(previous_mask);
}
