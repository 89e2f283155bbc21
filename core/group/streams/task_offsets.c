/* The changelog offsets that members report for their tasks. They are not written to the log, but are kept in the form
 * of a record, so that an assignment job can hold a reference to them. */
#include "core/group/internal.h"
#include "core/group/streams/internal.h"
#include "io/base/array.h"

const char *streams_offsets_sort(struct streams_task_offsets *offsets, struct arena *arena)
{
    int32_t count = offsets->tasks.count;
    if (count <= 0)
        return NULL;
    if (count > STREAMS_TASKS_MAX)
        return "There are more task offsets than a topology may have tasks.";
    struct streams_task_offset *tasks = arena_copy(arena, offsets->tasks.items, (size_t)count * sizeof *tasks);
    offsets->tasks.items = tasks;
    if (tasks != NULL && ARRAY_SORT_UNIQUE(tasks, count, streams_task_offset_compare) < count)
        return "A task has more than one offset.";
    return NULL;
}

void streams_offsets_store(struct group_machine *machine, struct modern_stored **stored,
                           const struct streams_task_offsets *offsets)
{
    if (offsets->tasks.count < 0)
        return;
    size_t before_bytes = *stored == NULL ? 0 : (*stored)->value_length;
    modern_stored_release(machine->mem, *stored);
    *stored = NULL;
    if (offsets->tasks.count == 0)
        return;
    struct wire_writer out;
    wire_writer_init(&out, machine->mem);
    wire_put_i16(&out, 0);
    if (wire_encode(&streams_task_offsets_schema, 0, offsets, &out) == ERR_OK && !out.failed &&
        (out.length <= before_bytes || group_may_grow(machine)))
        *stored = modern_stored_new(machine->mem, &(struct modern_record){.value = slice_of(out.data, out.length)});
    wire_writer_fini(&out);
}

struct streams_task_offset *streams_offsets_read(const struct modern_stored *stored, struct arena *arena,
                                                 int32_t *count)
{
    struct streams_task_offsets offsets;
    struct slice bytes = stored == NULL ? SLICE_NULL : modern_copy(arena, modern_stored_record(stored).value);
    modern_read_value(bytes, &streams_task_offsets_schema, arena, &offsets);
    *count = offsets.tasks.count;
    return offsets.tasks.items;
}
