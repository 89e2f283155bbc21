/* net/tools/cli/top/top_screen.h -- `ringmain top` on a terminal (io/real/screen.h).
 *
 * While it is open, the errors of cli_error are shown as warnings above the summary. top_screen_close prints them.
 * Thread: the command line's. Errors: a function that returns false has called cli_error.
 */
#ifndef RINGMAIN_NET_TOOLS_CLI_TOP_TOP_SCREEN_H
#define RINGMAIN_NET_TOOLS_CLI_TOP_TOP_SCREEN_H

#include "io/real/screen.h"
#include "net/tools/cli/top/top_view.h"

enum { TOP_SCREEN_ERRORS_SIZE = 8192 };

struct top_screen {
    struct top_screen_frame {
        struct screen_content content;
        struct arena arena;
        struct top_layout layout;
    } _frames[2]; /* one is shown while the other is made */
    int _next;
    bool _keeps_last_view, _has_failed;
    size_t _logged_bytes; /* the part of _errors_text that has been written to a redirected standard error */
    struct page _errors;
    char _errors_text[TOP_SCREEN_ERRORS_SIZE];
};

/* keeps_last_view: it is printed again after the terminal has been restored. */
bool top_screen_open(struct top_screen *screen, struct mem *mem, bool keeps_last_view) MUST_CHECK;
bool top_screen_show(struct top_screen *screen, const struct top_view *view) MUST_CHECK;
/* Shows a line and no numbers. problem: NULL, or a warning. */
bool top_screen_show_waiting(struct top_screen *screen, const char *problem) MUST_CHECK;
/* The same after cli_error has reported a timeout, which is shown only once. Old numbers would look healthy. */
bool top_screen_show_timeout(struct top_screen *screen) MUST_CHECK;
bool top_screen_close(struct top_screen *screen) MUST_CHECK;

#endif
