#include "net/tools/cli/top/top_screen.h"

enum { TOP_SCREEN_FRAME_BYTES = 64 << 20 };

static void top_screen_draw(const struct screen_content *content, struct screen_size size, struct page *page)
{
    const struct top_screen_frame *frame = CONTAINER_OF(content, struct top_screen_frame, content);
    top_layout_draw(&frame->layout, size.columns, size.rows, page);
}

/* Removes the first of the collected errors from *rest, and returns it. */
static struct slice top_screen_next_error(const char **rest)
{
    struct slice error = slice_of(*rest, strcspn(*rest, "\n"));
    *rest += error.length + ((*rest)[error.length] == '\n');
    return error;
}

static void top_screen_add_warning(struct top_layout *layout, struct slice text)
{
    bool has_prefix = text.length >= strlen("Warning: ") && memcmp(text.data, "Warning: ", strlen("Warning: ")) == 0;
    char *line = arena_printf(layout->arena, "%s%.*s", has_prefix ? "" : "WARNING: ", SLICE_ARG(text));
    if (line == NULL)
        return;
    for (char *at = strchr(line, '\n'); at != NULL; at = strchr(at, '\n'))
        *at = ' ';
    top_layout_add_line(layout, TOP_WARNING, line);
}

static struct top_screen_frame *top_screen_begin(struct top_screen *screen, const char *problem)
{
    struct top_screen_frame *frame = &screen->_frames[screen->_next];
    arena_reset(&frame->arena);
    frame->content = (struct screen_content){.draw = top_screen_draw};
    frame->layout = (struct top_layout){.arena = &frame->arena};
    if (problem != NULL)
        top_screen_add_warning(&frame->layout, slice_from_string(problem));
    for (const char *rest = screen->_errors_text; *rest != '\0';)
        top_screen_add_warning(&frame->layout, top_screen_next_error(&rest));
    return frame;
}

/* Errors go to a redirected standard error at once, because q and signals end the process without top_screen_close. */
static void top_screen_log_errors(struct top_screen *screen)
{
    for (const char *rest = screen->_errors_text + screen->_logged_bytes; !cli_is_terminal() && *rest != '\0';) {
        struct slice error = top_screen_next_error(&rest);
        fprintf(stderr, "ringmain: %.*s\n", SLICE_ARG(error));
        screen->_logged_bytes = (size_t)(rest - screen->_errors_text);
    }
}

static bool top_screen_present(struct top_screen *screen, struct top_screen_frame *frame)
{
    char why[WHY_SIZE];
    top_screen_log_errors(screen);
    if (frame->arena.failed)
        return cli_out_of_memory();
    if (!screen->_keeps_last_view) /* where the hint would outlast the command */
        frame->layout.hint = screen_has_keys() ? "q quits." : "Ctrl-C quits.";
    screen->_next = 1 - screen->_next;
    screen->_has_failed = !screen_show(&frame->content, why);
    return !screen->_has_failed || cli_error("%s", why);
}

bool top_screen_open(struct top_screen *screen, struct mem *mem, bool keeps_last_view)
{
    char why[WHY_SIZE];
    if (!screen_open(why))
        return cli_error("%s", why);
    *screen = (struct top_screen){._keeps_last_view = keeps_last_view,
                                  ._errors = {.text = screen->_errors_text, .capacity = sizeof screen->_errors_text}};
    for (size_t i = 0; i < COUNT_OF(screen->_frames); i++)
        arena_init(&screen->_frames[i].arena, mem, TOP_SCREEN_FRAME_BYTES);
    cli_collect_errors(&screen->_errors);
    return true;
}

bool top_screen_show(struct top_screen *screen, const struct top_view *view)
{
    struct top_screen_frame *frame = top_screen_begin(screen, view->problem);
    frame->content.stays = screen->_keeps_last_view;
    top_view_lay_out(view, &frame->layout);
    return top_screen_present(screen, frame);
}

bool top_screen_show_waiting(struct top_screen *screen, const char *problem)
{
    struct top_screen_frame *frame = top_screen_begin(screen, problem);
    top_layout_add_line(&frame->layout, TOP_HEALTH, "Waiting for the broker's metrics.");
    return top_screen_present(screen, frame);
}

bool top_screen_show_timeout(struct top_screen *screen)
{
    char *text = screen->_errors_text;
    if (!top_screen_show_waiting(screen, NULL))
        return false;
    const char *end_of_earlier = text[0] == '\0' ? NULL : memrchr(text, '\n', strlen(text) - 1);
    screen->_errors.length = end_of_earlier == NULL ? 0 : (size_t)(end_of_earlier + 1 - text);
    screen->_logged_bytes = MIN(screen->_logged_bytes, screen->_errors.length);
    text[screen->_errors.length] = '\0';
    return true;
}

bool top_screen_close(struct top_screen *screen)
{
    char why[WHY_SIZE];
    bool has_drawn = screen_close(why);
    cli_collect_errors(NULL);
    for (const char *rest = screen->_errors_text + screen->_logged_bytes; *rest != '\0';) {
        struct slice error = top_screen_next_error(&rest);
        cli_error("%.*s", SLICE_ARG(error));
    }
    for (size_t i = 0; i < COUNT_OF(screen->_frames); i++)
        arena_fini(&screen->_frames[i].arena);
    if (!has_drawn && !screen->_has_failed)
        cli_error("%s", why);
    return has_drawn;
}
