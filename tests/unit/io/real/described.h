/* A temporary directory that describes a machine, for io/real/host/sysfs.h. */
#ifndef RINGMAIN_TESTS_UNIT_IO_REAL_DESCRIBED_H
#define RINGMAIN_TESTS_UNIT_IO_REAL_DESCRIBED_H

#include "io/real/host/sysfs.h"
#include "tests/support/test.h"

#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static char described_root[64];

static inline void described_put(const char *path, const char *text)
{
    char rooted[FS_PATH_MAX];
    snprintf(rooted, sizeof rooted, "%s%s", described_root, path);
    *strrchr(rooted, '/') = '\0';
    assert_int_equal(fs_make_directories(sysfs_files(), rooted), ERR_OK);
    rooted[strlen(rooted)] = '/';
    FILE *file = fopen(rooted, "we");
    assert_non_null(file);
    fprintf(file, "%s\n", text);
    fclose(file);
}

static inline int described_open(void **state)
{
    snprintf(described_root, sizeof described_root, "/tmp/ringmain-described-%d", (int)getpid());
    return mkdir(described_root, 0700);
}

static inline int described_remove(const char *path, const struct stat *info, int type, struct FTW *walk)
{
    return remove(path);
}

static inline int described_close(void **state)
{
    return nftw(described_root, described_remove, 16, FTW_DEPTH | FTW_PHYS);
}

#endif
