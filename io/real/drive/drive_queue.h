/* io/real/drive/drive_queue.h -- the threads that wait for a drive's window (drive_window.h), in their order.
 *
 * A drive is the device of a file system.
 *
 * Core: any thread. Only drive_queue_enter blocks, and no lock is held during I/O.
 * Memory: static, for twice as many drives as a broker can have log directories. Errors: none. */
#ifndef RINGMAIN_IO_REAL_DRIVE_DRIVE_QUEUE_H
#define RINGMAIN_IO_REAL_DRIVE_DRIVE_QUEUE_H

#include "io/real/drive/drive_window.h"

struct drive_queue;

bool drive_queue_note_write(int file, enum drive_write_kind kind, int64_t bytes, int64_t taken_ns);
struct drive_queue *drive_queue_of(int file);        /* NULL: its drive is not known */
bool drive_queue_is_idle(struct drive_queue *queue); /* also for NULL */
/* For a thread that has a request in flight, and so must not wait. */
bool drive_queue_try_enter(struct drive_queue *queue, struct drive_request *request);
struct drive_request drive_queue_enter(struct drive_queue *queue, int64_t wanted_bytes);
void drive_queue_leave(struct drive_queue *queue, const struct drive_request *request);

#endif
