/* io/real/drive/drive_window.h -- how many bytes of background I/O one drive may have in flight.
 *
 * A foreground write is one for which a producer waits. It is *late* if it takes three times as long as it does without
 * background I/O. docs/decisions/background-io.md has the reasons for these rules:
 *   1. A second after the last foreground write the drive is idle, and the limit is at least DRIVE_WINDOW_IDLE_BYTES.
 *   2. A late write shrinks the window by a quarter. Any other enlarges it by 1/128 if it has held back a request.
 *   3. The limit is at least DRIVE_WINDOW_MIN_BYTES, and at least what the foreground wrote during the last request.
 *
 * Core: (pure) times are arguments. Memory: embedded. Errors: none. */
#ifndef RINGMAIN_IO_REAL_DRIVE_DRIVE_WINDOW_H
#define RINGMAIN_IO_REAL_DRIVE_DRIVE_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

enum { DRIVE_WINDOW_MIN_BYTES = 384 << 10, DRIVE_WINDOW_IDLE_BYTES = 4 << 20, DRIVE_WINDOW_MAX_BYTES = 32 << 20 };

enum drive_write_kind { DRIVE_JOURNAL_WRITE, DRIVE_FSYNC, DRIVE_WRITE_KINDS };

struct drive_window {
    int64_t _bytes, _share_bytes; /* by rules 2 and 3 */
    int64_t _in_flight_bytes, _background_ended_ns;
    int64_t _foreground_bytes, _idle_from_ns;
    int64_t _usual_ns[DRIVE_WRITE_KINDS]; /* 0: not known yet */
    bool _was_alone[DRIVE_WRITE_KINDS];   /* a write has met no background I/O */
    bool _has_held_back;                  /* the last request had to wait, or got less than it wanted */
};

struct drive_request {
    int64_t bytes; /* wanted; when it is admitted, those or a smaller multiple of the page size */
    bool _has_waited;
    int64_t _foreground_bytes;
};

void drive_window_init(struct drive_window *window);
bool drive_window_is_idle(const struct drive_window *window, int64_t now_ns);
/* taken_ns is 0 for a write that is only expected. True: it has met background I/O. */
bool drive_window_note_write(struct drive_window *window, enum drive_write_kind kind, int64_t bytes, int64_t taken_ns,
                             int64_t now_ns);
/* False: it must wait until another request has ended. */
bool drive_window_admit(struct drive_window *window, struct drive_request *request, int64_t now_ns);
void drive_window_end(struct drive_window *window, const struct drive_request *request, int64_t now_ns);

#endif
