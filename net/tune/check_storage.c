/* The checks of the log directories' file systems and drives. The drives' queue settings are in the profiles. */
#include "io/base/prefix.h"
#include "net/tune/check_internal.h"

static void check_file_system(struct checker *checker, const struct storage *storage)
{
    const char *path = storage->path, *type = storage->type, *device = storage->device;
    if (type[0] == '\0')
        check_add_message(checker, TUNE_CHANGE, path, CHECK_UNKNOWN_FIX, "The file system of %s is not visible.", path);
    else if (strcmp(type, "ext4") == 0 || strcmp(type, "xfs") == 0)
        check_add_message(checker, TUNE_OK, path, NULL, "%s is on %s (%s).", path, type, device);
    else if (strcmp(type, "tmpfs") == 0 || strcmp(type, "ramfs") == 0)
        check_add_message(checker, TUNE_BROKEN, path, "Its data is lost at a reboot. Choose another directory.",
                          "%s is on %s.", path, type);
    else if (string_starts_with(type, "nfs") || string_starts_with(type, "fuse") || strcmp(type, "cifs") == 0)
        check_add_message(checker, TUNE_BROKEN, path,
                          "Network and FUSE file systems may not honor fsync. Use a local disk.", "%s is on %s.", path,
                          type);
    else
        check_add_message(checker, TUNE_CHANGE, path, "Use ext4 or xfs, on which the broker is benchmarked.",
                          "%s is on %s.", path, type);
    const char *journal = sysfs_value(checker->sysfs, "/sys/fs/ext4/%s/journal_task", storage->name);
    if (strcmp(type, "ext4") == 0 && journal != NULL && strcmp(journal, "<none>") == 0)
        check_add_message(
            checker, TUNE_CHANGE, path,
            sysfs_format(checker->sysfs, "umount %s; tune2fs -O has_journal %s; e2fsck -f %s", device, device, device),
            "%s is on ext4 without a journal. A power loss may corrupt it, and creating files is slow after many "
            "deletions.",
            path);
}

static void check_mount_options(struct checker *checker, const struct storage *storage)
{
    static const char no_flush[] = "fsync then does not flush the drive's cache. Mount it without this option.";
    static const struct {
        const char *option;
        enum tune_level level;
        const char *effect, *fix;
    } harmful[] = {
        {"nobarrier", TUNE_BROKEN, "", no_flush},
        {"barrier=0", TUNE_BROKEN, "", no_flush},
        {"discard", TUNE_CHANGE, ", so deleting a segment waits for TRIM",
         "Mount it without discard and run: systemctl enable --now fstrim.timer"},
        {"strictatime", TUNE_CHANGE, ", so every read updates the inode", "Mount it with noatime."},
        {"relatime", TUNE_CHANGE, ", so reads cause inode updates", "Mount it with noatime."},
        {"data=journal", TUNE_CHANGE, ", so all data is written twice", "Mount it with data=ordered."},
    };
    struct names options = names_split(checker->sysfs->arena, storage->options, ",");
    for (size_t i = 0; i < COUNT_OF(harmful); i++)
        if (names_contain(&options, harmful[i].option))
            check_add_message(checker, harmful[i].level, storage->path, harmful[i].fix, "%s is mounted with %s%s.",
                              storage->path, harmful[i].option, harmful[i].effect);
}

static void check_volume(struct checker *checker, const struct storage *storage)
{
    if (storage->volume == NULL && (strcmp(storage->type, "ext4") == 0 || strcmp(storage->type, "xfs") == 0))
        check_add_message(checker, TUNE_CHANGE, storage->path, CHECK_UNKNOWN_FIX, "The drive of %s is not visible.",
                          storage->path);
    else if (storage->volume == NULL)
        check_add_message(checker, TUNE_NOTE, storage->path, NULL, "No block device is visible for %s.", storage->path);
    else if (!names_contain(&storage->drives, storage->volume))
        check_add_message(checker, TUNE_NOTE, storage->path, NULL, "%s is on %s, which is stored on %s.", storage->path,
                          storage->volume, names_join(&storage->drives, checker->sysfs->arena, ", "));
}

/* The broker creates a log directory. One that would be on the root file system is probably not mounted. */
static void check_exists(struct checker *checker, const struct storage *storage)
{
    struct storage root;
    if (storage->type[0] == '\0' || sysfs_exists(checker->sysfs, "%s", storage->path))
        return;
    topology_find_storage(checker->sysfs, "/", &root);
    if (strcmp(root.device, storage->device) == 0)
        check_add_message(checker, TUNE_CHANGE, storage->path, "Mount its drive, or create the directory.",
                          "%s does not exist or is not accessible, so the root file system was checked.",
                          storage->path);
}

static void check_drive(struct checker *checker, const char *drive)
{
    const char *cache = sysfs_value(checker->sysfs, "/sys/block/%s/queue/write_cache", drive);
    if (sysfs_number(checker->sysfs, 0, "/sys/block/%s/queue/rotational", drive) == 1)
        check_add_message(
            checker, TUNE_CHANGE, drive, "acks=all waits for fsync: use NVMe, or set ringmain.durability=os.",
            "%s is a rotational disk (virtual disks may report this too), where an fsync takes milliseconds.", drive);
    if (cache != NULL && strcmp(cache, "write back") == 0)
        check_add_message(
            checker, TUNE_NOTE, drive, NULL,
            "%s has a volatile write cache, which every fsync has to flush. Drives with power-loss protection "
            "report 'write through'.",
            drive);
}

static void check_metadata_directory(struct checker *checker, const char *directory)
{
    struct storage storage;
    topology_find_storage(checker->sysfs, directory, &storage);
    for (int i = 0; i < checker->host->directory_count; i++)
        if (strcmp(checker->host->directories[i].mount_point, storage.mount_point) == 0)
            return;
    check_exists(checker, &storage);
    check_file_system(checker, &storage);
    check_mount_options(checker, &storage);
}

void check_storage(struct checker *checker)
{
    const struct tune_host *host = checker->host;
    for (int i = 0; i < host->directory_count; i++) {
        check_exists(checker, &host->directories[i]);
        check_file_system(checker, &host->directories[i]);
        check_mount_options(checker, &host->directories[i]);
        check_volume(checker, &host->directories[i]);
    }
    for (int i = 0; i < checker->options->broker_count; i++)
        if (checker->options->brokers[i].metadata_directory != NULL)
            check_metadata_directory(checker, checker->options->brokers[i].metadata_directory);
    for (int i = 0; i < host->drives.count; i++)
        check_drive(checker, host->drives.items[i]);
}
