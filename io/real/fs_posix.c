#include "io/real/fs_posix.h"

#include "io/real/drive/drive_io.h"
#include "io/real/drive/drive_queue.h"
#include "io/real/drive/small_folios.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

enum err err_from_errno(int error)
{
    switch (error) {
    case 0:
        return ERR_OK;
    case EAGAIN:
    case EINTR:
        return ERR_AGAIN;
    case ENOMEM:
    case ENOBUFS:
        return ERR_NO_MEMORY;
    case ENOSPC:
    case EDQUOT:
        return ERR_NO_SPACE;
    case ENOENT:
    case ENOTDIR:
        return ERR_NOT_FOUND;
    case EEXIST:
    case ENOTEMPTY:
        return ERR_EXISTS;
    case EACCES:
    case EPERM:
        return ERR_ACCESS;
    case EROFS:
        return ERR_READ_ONLY;
    case EBUSY:
    case EADDRINUSE:
    case ETXTBSY:
        return ERR_BUSY;
    case EMFILE:
    case ENFILE:
        return ERR_NO_DESCRIPTOR;
    case EFBIG: /* ulimit -f */
        return ERR_LIMIT;
    case EINVAL:
    case EISDIR:
    case ENAMETOOLONG:
    case ELOOP:
    case EBADF:
        return ERR_INVALID;
    case EADDRNOTAVAIL:
        return ERR_NO_ADDRESS;
    case EXDEV:
    case EOPNOTSUPP:
    case ENOSYS:
    case EAFNOSUPPORT:
        return ERR_UNSUPPORTED;
    case EPIPE:
    case ENOTCONN:
    case ESHUTDOWN:
        return ERR_CLOSED;
    case ECANCELED:
        return ERR_CANCELED;
    case ETIMEDOUT:
    case ETIME:
        return ERR_TIMEOUT;
    case ECONNREFUSED:
        return ERR_REFUSED;
    case EHOSTDOWN:
    case EHOSTUNREACH:
    case ENETUNREACH:
    case ENETDOWN:
        return ERR_UNREACHABLE;
    case ECONNRESET:
    case ECONNABORTED:
        return ERR_RESET;
    default:
        return ERR_IO;
    }
}

static enum err last_error(void)
{
    return err_from_errno(errno);
}

int fs_posix_flags(int flags)
{
    int access = (flags & FS_WRITE) == 0 ? O_RDONLY : (flags & FS_READ) != 0 ? O_RDWR : O_WRONLY;
    return access | O_CLOEXEC | ((flags & FS_CREATE) != 0 ? O_CREAT : 0) | ((flags & FS_EXCLUSIVE) != 0 ? O_EXCL : 0) |
           ((flags & FS_TRUNCATE) != 0 ? O_TRUNC : 0) | ((flags & FS_DIRECT) != 0 ? O_DIRECT : 0);
}

/* Even with relatime, each read after a write updates the inode's access time. That waits for the file system's
 * journal, also with RWF_NOWAIT, and so for the drive. Only a file's owner may use O_NOATIME (open(2), EPERM). */
static int open_without_atime(const char *path, int flags)
{
    for (int extra = O_NOATIME;;) {
        int fd = open(path, flags | extra, 0644);
        if (fd < 0 && errno == EPERM && extra != 0)
            extra = 0;
        else if (fd >= 0 || errno != EINTR)
            return fd;
    }
}

/* Like chattr +C, which has no effect on a file with data. */
static void posix_disable_copy_on_write(int fd)
{
    struct statfs system;
    int attributes;
    if (fstatfs(fd, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC || lseek(fd, 0, SEEK_END) != 0 ||
        ioctl(fd, FS_IOC_GETFLAGS, &attributes) != 0)
        return;
    attributes = (attributes & ~FS_COMPR_FL) | FS_NOCOW_FL;
    int ignored = ioctl(fd, FS_IOC_SETFLAGS, &attributes);
    MAYBE(ignored == 0); /* without it, only a start on a full disk fails */
}

static enum err posix_open(struct fs *fs, const char *path, int flags, io_file *file)
{
    /* A refused O_NOATIME may already have created the file, so an exclusive creation could not be repeated. */
    int fd = flags & FS_EXCLUSIVE ? (int)TEMP_FAILURE_RETRY(open(path, fs_posix_flags(flags), 0644))
                                  : open_without_atime(path, fs_posix_flags(flags));
    if (fd < 0 && errno == EINVAL && (flags & FS_DIRECT) != 0)
        return ERR_UNSUPPORTED;
    if (fd < 0)
        return last_error();
    if ((flags & FS_IN_PLACE) != 0)
        posix_disable_copy_on_write(fd);
    *file = fd;
    return ERR_OK;
}

/* The result of close(2) says nothing about data: durability comes from sync alone. */
static void posix_close(struct fs *fs, io_file file)
{
    close(file);
}

static enum err posix_read(struct fs *fs, io_file file, void *buffer, size_t length, int64_t pos, size_t *got)
{
    ssize_t n;
    do
        n = pread(file, buffer, length, pos);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return last_error();
    *got = (size_t)n;
    return ERR_OK;
}

static enum err posix_write(struct fs *fs, io_file file, const void *buffer, size_t length, int64_t pos)
{
    for (size_t done = 0; done < length;) {
        size_t most = small_folios_write_bytes(file, pos + (int64_t)done);
        ssize_t n = pwrite(file, (const uint8_t *)buffer + done, MIN(length - done, most), pos + (int64_t)done);
        if (n < 0 && errno != EINTR)
            return last_error();
        if (n == 0)
            return ERR_IO;
        if (n > 0)
            done += (size_t)n;
    }
    return ERR_OK;
}

static enum err result_of(int result)
{
    return result == 0 ? ERR_OK : last_error();
}

static enum err posix_sync(struct fs *fs, io_file file)
{
    return result_of(fdatasync(file));
}

/* Waits for pages on their way to the device and tells of those that did not reach it. */
static enum err posix_check_written(struct fs *fs, io_file file)
{
    int result = sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE);
    if (result != 0 && (errno == EINVAL || errno == ENOSYS || errno == EPERM)) /* sandboxes */
        return posix_sync(fs, file);
    return result_of(result);
}

/* posix_fadvise(2): pages that are dirty stay. So does a folio that reaches over the range's begin; the largest have
 * 2048 pages (MAX_PAGECACHE_ORDER) and lie aligned. */
static int64_t posix_folio_floor(int64_t pos)
{
    return pos - pos % (2048 * (int64_t)sysconf(_SC_PAGESIZE));
}

static void posix_evict(struct fs *fs, io_file file, int64_t pos, int64_t end_pos)
{
    (void)posix_fadvise(file, posix_folio_floor(pos), end_pos - posix_folio_floor(pos), POSIX_FADV_DONTNEED);
}

static enum err posix_drop_cache(struct fs *fs, io_file file, int64_t pos)
{
    int error = posix_fadvise(file, posix_folio_floor(pos), 0, POSIX_FADV_DONTNEED);
    return error == 0 ? ERR_OK : err_from_errno(error);
}

static enum err posix_truncate(struct fs *fs, io_file file, int64_t size)
{
    return result_of(ftruncate(file, size));
}

/* Callers rely on being able to write there, but FALLOC_FL_KEEP_SIZE is not checked against RLIMIT_FSIZE. */
static enum err posix_allocate(struct fs *fs, io_file file, int64_t pos, int64_t length)
{
    struct rlimit size;
    if (getrlimit(RLIMIT_FSIZE, &size) == 0 && (rlim_t)(pos + length) > size.rlim_cur)
        return ERR_LIMIT;
    int result;
    do
        result = fallocate(file, FALLOC_FL_KEEP_SIZE, pos, length);
    while (result != 0 && errno == EINTR);
    return result_of(result);
}

static void fill_info(const struct stat *from, struct fs_info *info)
{
    info->size = from->st_size;
    info->modified_ms = (int64_t)from->st_mtim.tv_sec * 1000 + from->st_mtim.tv_nsec / 1000000;
    info->allocated_bytes = (int64_t)from->st_blocks * 512;
    info->device = (struct fs_device){major(from->st_dev), minor(from->st_dev)};
    info->is_directory = S_ISDIR(from->st_mode);
}

static enum err posix_file_info(struct fs *fs, io_file file, struct fs_info *info)
{
    struct stat found;
    if (fstat(file, &found) != 0)
        return last_error();
    fill_info(&found, info);
    return ERR_OK;
}

static enum err posix_info(struct fs *fs, const char *path, struct fs_info *info)
{
    struct stat found;
    if (stat(path, &found) != 0)
        return last_error();
    fill_info(&found, info);
    return ERR_OK;
}

static enum err posix_unlink(struct fs *fs, const char *path)
{
    return result_of(unlink(path));
}
static enum err posix_rename(struct fs *fs, const char *from, const char *to)
{
    return result_of(rename(from, to));
}
static enum err posix_make_directory(struct fs *fs, const char *path)
{
    return result_of(mkdir(path, 0755));
}
static enum err posix_remove_directory(struct fs *fs, const char *path)
{
    return result_of(rmdir(path));
}

static enum err posix_sync_directory(struct fs *fs, const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return last_error();
    enum err err = result_of(fsync(fd));
    close(fd);
    return err;
}

static enum err posix_sync_all(struct fs *fs, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return last_error();
    enum err err = result_of(syncfs(fd));
    close(fd);
    return err;
}

/* Two locks that do not see each other, flock(2): that of fcntl(2), which Java's FileChannel.tryLock takes and Apache
 * Kafka with it, and that of flock, which Ringmain 0.1 took alone. The first belongs to the open file (F_OFD_SETLK):
 * closing another descriptor of the same file does not drop it. */
static enum err posix_lock(struct fs *fs, io_file file)
{
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(file, F_OFD_SETLK, &whole) != 0)
        return errno == EAGAIN || errno == EACCES ? ERR_BUSY : last_error();
    if (flock(file, LOCK_EX | LOCK_NB) == 0)
        return ERR_OK;
    return errno == EWOULDBLOCK ? ERR_BUSY : last_error();
}

static enum err posix_space(struct fs *fs, const char *path, int64_t *total_bytes, int64_t *free_bytes)
{
    struct statvfs found;
    if (statvfs(path, &found) != 0)
        return last_error();
    /* ramfs, a tmpfs without a size and some FUSE file systems report no blocks. Only a write finds them full. */
    const int64_t unlimited_bytes = (int64_t)1 << 40;
    *total_bytes = found.f_blocks == 0 ? unlimited_bytes : (int64_t)(found.f_blocks * found.f_frsize);
    *free_bytes = found.f_blocks == 0 ? unlimited_bytes : (int64_t)(found.f_bavail * found.f_frsize);
    return ERR_OK;
}

static bool entry_is_directory(DIR *directory, const struct dirent *entry)
{
    struct stat found;
    if (entry->d_type != DT_UNKNOWN && entry->d_type != DT_LNK)
        return entry->d_type == DT_DIR;
    return fstatat(dirfd(directory), entry->d_name, &found, 0) == 0 && S_ISDIR(found.st_mode);
}

static enum err posix_list(struct fs *fs, const char *path, fs_visit visit, void *context)
{
    int fd = open_without_atime(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return last_error();
    DIR *directory = fdopendir(fd);
    if (directory == NULL) {
        close(fd);
        return ERR_NO_MEMORY;
    }
    enum err err = ERR_OK;
    for (bool more = true; more;) {
        errno = 0;
        struct dirent *entry = readdir(directory);
        if (entry == NULL) {
            err = last_error();
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            more = visit(context, entry->d_name, entry_is_directory(directory, entry));
    }
    closedir(directory);
    return err;
}

/* posix_fadvise(2): "initiates a nonblocking read". */
static void posix_read_ahead(struct fs *fs, io_file file, int64_t pos, int64_t length)
{
    (void)posix_fadvise(file, pos, length, POSIX_FADV_WILLNEED);
}

static enum err posix_background_read(struct fs *fs, io_file file, void *buffer, size_t length, int64_t pos,
                                      size_t *got)
{
    ssize_t result = drive_io_read(file, buffer, length, pos);
    *got = (size_t)MAX(result, 0);
    return result < 0 ? err_from_errno((int)-result) : ERR_OK;
}

static enum err posix_background_writeback(struct fs *fs, io_file file, int64_t pos, int64_t length)
{
    if (drive_queue_is_idle(drive_queue_of(file))) /* the job computes while the drive writes */
        return err_from_errno(-drive_io_start_writeback(file, pos, length));
    return err_from_errno(-drive_io_writeback(file, pos, length));
}

static bool posix_has_foreground(struct fs *fs, const char *directory)
{
    int fd = open(directory, O_PATH | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_idle = drive_queue_is_idle(drive_queue_of(fd));
    close(fd);
    return !is_idle;
}

struct lane {
    struct fs *fs;
    fs_lane_work work;
    void *context;
    pthread_t thread;
    int number;
    bool has_thread;
};

static void *run_lane(void *argument)
{
    struct lane *lane = argument;
    lane->work(lane->context, lane->fs, lane->number);
    return NULL;
}

/* A lane that gets no thread runs on the caller's. */
static void posix_in_lanes(struct fs *fs, fs_lane_work work, void *context)
{
    struct lane lanes[FS_LANES];
    for (int i = 0; i < FS_LANES; i++) {
        lanes[i] = (struct lane){.fs = fs, .work = work, .context = context, .number = i};
        lanes[i].has_thread = pthread_create(&lanes[i].thread, NULL, run_lane, &lanes[i]) == 0;
    }
    for (int i = 0; i < FS_LANES; i++) {
        if (lanes[i].has_thread)
            pthread_join(lanes[i].thread, NULL);
        else
            run_lane(&lanes[i]);
    }
}

const struct fs_backend fs_posix_backend = {
    .open = posix_open,
    .close = posix_close,
    .read = posix_read,
    .write = posix_write,
    .sync = posix_sync,
    .check_written = posix_check_written,
    .evict = posix_evict,
    .drop_cache = posix_drop_cache,
    .truncate = posix_truncate,
    .allocate = posix_allocate,
    .file_info = posix_file_info,
    .info = posix_info,
    .unlink = posix_unlink,
    .rename = posix_rename,
    .make_directory = posix_make_directory,
    .remove_directory = posix_remove_directory,
    .sync_directory = posix_sync_directory,
    .sync_all = posix_sync_all,
    .lock = posix_lock,
    .space = posix_space,
    .list = posix_list,
    .read_ahead = posix_read_ahead,
    .in_lanes = posix_in_lanes,
    .has_foreground = posix_has_foreground,
    .background_read = posix_background_read,
    .will_write = small_folios_request,
    .background_writeback = posix_background_writeback,
};
