#include "net/tools/cli/group/offsets_csv.h"

#include "io/base/decimal.h"
#include "io/base/utf8.h"
#include "io/base/words.h"

#include <ctype.h>
#include <math.h>

enum offsets_csv_column { COLUMN_GROUP, COLUMN_TOPIC, COLUMN_PARTITION, COLUMN_OFFSET, COLUMN_COUNT };
enum { OFFSETS_CSV_NUMBER_SIZE = 256, OFFSETS_CSV_SHOWN_BYTES = 300 };

#define SHOWN(text) (int)MIN((text).length, OFFSETS_CSV_SHOWN_BYTES), (const char *)(text).data

struct offsets_csv_reader {
    struct slice rest;
    struct arena *arena;
    char *why;
    int32_t line; /* at which `rest` begins */
    uint8_t separator;
    int column_count;         /* 0: the first line has not been read */
    int places[COLUMN_COUNT]; /* the index of each column's field; -1: the file lacks the column */
};

struct offsets_csv_record {
    struct slice fields[COLUMN_COUNT];
    int count; /* up to the last field that is not blank; it may exceed the array */
    int32_t line;
};

/* ---- records (RFC 4180) ------------------------------------------------------------------------------------------ */

static struct slice offsets_csv_take(struct offsets_csv_reader *reader, size_t length)
{
    struct slice taken = slice_of(reader->rest.data, length);
    reader->rest = slice_of(taken.data + length, reader->rest.length - length);
    for (size_t i = 0; i < length; i++)
        reader->line += taken.data[i] == '\n';
    return taken;
}

static bool offsets_csv_ends_field(const struct offsets_csv_reader *reader, size_t pos)
{
    const struct slice rest = reader->rest;
    return pos == rest.length || rest.data[pos] == reader->separator || rest.data[pos] == '\n' ||
           (rest.data[pos] == '\r' && (pos + 1 == rest.length || rest.data[pos + 1] == '\n'));
}

static bool offsets_csv_read_quoted(struct offsets_csv_reader *reader, struct slice *field)
{
    const struct slice rest = reader->rest;
    size_t end = 1, length = 0;
    while (end < rest.length && (rest.data[end] != '"' || (end + 1 < rest.length && rest.data[end + 1] == '"')))
        end += rest.data[end] == '"' ? 2 : 1;
    if (end == rest.length || !offsets_csv_ends_field(reader, end + 1))
        return why_set(reader->why, "line %d: A field begins with a quote, but does not end with one.", reader->line);
    uint8_t *text = arena_reserve(reader->arena, end);
    if (text == NULL)
        return why_set(reader->why, "line %d: Out of memory.", reader->line);
    for (size_t pos = 1; pos < end; pos += rest.data[pos] == '"' ? 2 : 1)
        text[length++] = rest.data[pos];
    offsets_csv_take(reader, end + 1);
    *field = slice_of(text, length);
    return true;
}

static bool offsets_csv_read_field(struct offsets_csv_reader *reader, struct slice *field)
{
    if (reader->rest.length > 0 && reader->rest.data[0] == '"')
        return offsets_csv_read_quoted(reader, field);
    size_t length = 0;
    while (!offsets_csv_ends_field(reader, length))
        length++;
    *field = offsets_csv_take(reader, length);
    return true;
}

/* Skips blank records. At the end of the text, the count is 0. */
static bool offsets_csv_read_record(struct offsets_csv_reader *reader, struct offsets_csv_record *record)
{
    *record = (struct offsets_csv_record){0};
    while (record->count == 0 && reader->rest.length > 0) {
        record->line = reader->line;
        for (int index = 0;; index++) {
            struct slice field = SLICE_NULL;
            if (!offsets_csv_read_field(reader, &field))
                return false;
            if (index < COLUMN_COUNT)
                record->fields[index] = field;
            if (slice_trim(field).length > 0)
                record->count = index + 1;
            if (reader->rest.length == 0 || offsets_csv_take(reader, 1).data[0] != reader->separator)
                break;
        }
    }
    return true;
}

/* ---- rows -------------------------------------------------------------------------------------------------------- */

static enum offsets_csv_column offsets_csv_column_named(struct slice name)
{
    static const char *const names[COLUMN_COUNT] = {"group", "topic", "partition", "offset"};
    enum offsets_csv_column column = COLUMN_GROUP;
    while (column < COLUMN_COUNT && !words_equal(name, names[column]))
        column++;
    return words_equal(name, "new-offset") || words_equal(name, "new offset") ? COLUMN_OFFSET : column;
}

/* False: the record is no header. */
static bool offsets_csv_take_header(struct offsets_csv_reader *reader, const struct offsets_csv_record *record)
{
    int places[COLUMN_COUNT] = {-1, -1, -1, -1};
    if (record->count > COLUMN_COUNT)
        return false;
    for (int i = 0; i < record->count; i++) {
        enum offsets_csv_column column = offsets_csv_column_named(slice_trim(record->fields[i]));
        if (column == COLUMN_COUNT || places[column] >= 0)
            return false;
        places[column] = i;
    }
    if (places[COLUMN_TOPIC] < 0 || places[COLUMN_PARTITION] < 0 || places[COLUMN_OFFSET] < 0)
        return false;
    memcpy(reader->places, places, sizeof places);
    reader->column_count = record->count;
    return true;
}

static bool offsets_csv_check_columns(struct offsets_csv_reader *reader, const struct offsets_csv_record *record)
{
    const char *plural = record->count == 1 ? "" : "s";
    if (reader->column_count > 0)
        return record->count == reader->column_count ||
               why_set(reader->why, "line %d: The line has %d column%s, but the first line has %d.", record->line,
                       record->count, plural, reader->column_count);
    if (record->count != COLUMN_COUNT && record->count != COLUMN_COUNT - 1)
        return why_set(reader->why,
                       "line %d: The line has %d column%s. Write TOPIC,PARTITION,OFFSET or "
                       "GROUP,TOPIC,PARTITION,OFFSET.",
                       record->line, record->count, plural);
    reader->column_count = record->count;
    for (int column = 0; column < COLUMN_COUNT; column++)
        reader->places[column] = column - (COLUMN_COUNT - record->count);
    return true;
}

static bool offsets_csv_refuse_number(struct offsets_csv_reader *reader, int32_t line, const char *column,
                                      struct slice text, int64_t most)
{
    return why_set(reader->why,
                   "line %d: The %s '%.*s' is not a number from 0 to %lld in plain digits. In a spreadsheet, format "
                   "the column without separators, decimals or an exponent.",
                   line, column, SHOWN(text), (long long)most);
}

static bool offsets_csv_read_row(struct offsets_csv_reader *reader, const struct offsets_csv_record *record,
                                 struct offsets_csv_row *row)
{
    if (!offsets_csv_check_columns(reader, record))
        return false;
    bool has_group = reader->places[COLUMN_GROUP] >= 0;
    struct slice partition = slice_trim(record->fields[reader->places[COLUMN_PARTITION]]);
    struct slice offset = slice_trim(record->fields[reader->places[COLUMN_OFFSET]]);
    *row = (struct offsets_csv_row){.group = has_group ? record->fields[reader->places[COLUMN_GROUP]] : slice_of("", 0),
                                    .topic = slice_trim(record->fields[reader->places[COLUMN_TOPIC]]),
                                    .partition = (int32_t)decimal_parse(partition, INT32_MAX),
                                    .line = record->line,
                                    .offset = decimal_parse(offset, INT64_MAX)};
    if (row->topic.length == 0 || (has_group && row->group.length == 0))
        return why_set(reader->why, "line %d: The %s is empty.", row->line, row->topic.length == 0 ? "topic" : "group");
    if (!utf8_is_valid(row->group.data, row->group.length) || memchr(row->group.data, 0, row->group.length) != NULL)
        return why_set(reader->why, "line %d: The group is not UTF-8 text. Save the file as UTF-8.", row->line);
    if (row->partition < 0)
        return offsets_csv_refuse_number(reader, row->line, "partition", partition, INT32_MAX);
    return row->offset >= 0 || offsets_csv_refuse_number(reader, row->line, "offset", offset, INT64_MAX);
}

/* Counting separators would not do, because a group's name may contain the others without quotes. If the first line
 * is valid with none, the one that finds the most columns gives the best error message. */
static uint8_t offsets_csv_find_separator(const struct offsets_csv_reader *start)
{
    uint8_t best = ',';
    int best_count = 0;
    for (const char *separator = ",;\t"; *separator != '\0'; separator++) {
        struct offsets_csv_reader reader = *start;
        struct offsets_csv_record record;
        struct offsets_csv_row row;
        reader.separator = (uint8_t)*separator;
        if (offsets_csv_read_record(&reader, &record) &&
            (offsets_csv_take_header(&reader, &record) || offsets_csv_read_row(&reader, &record, &row)))
            return reader.separator;
        if (record.count > best_count) {
            best = reader.separator;
            best_count = record.count;
        }
    }
    return best;
}

static int offsets_csv_compare_places(const struct offsets_csv_row *a, const struct offsets_csv_row *b)
{
    int order = slice_compare(a->group, b->group);
    order = order != 0 ? order : slice_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static int offsets_csv_compare(const void *left, const void *right)
{
    const struct offsets_csv_row *a = left, *b = right;
    int order = offsets_csv_compare_places(a, b);
    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

static bool offsets_csv_remove_duplicates(struct offsets_csv *csv, char why[WHY_SIZE])
{
    int32_t count = 1;
    ARRAY_SORT(csv->rows, csv->count, offsets_csv_compare);
    for (int32_t i = 1; i < csv->count; i++) {
        const struct offsets_csv_row *kept = &csv->rows[count - 1], *row = &csv->rows[i];
        if (offsets_csv_compare_places(kept, row) != 0)
            csv->rows[count++] = *row;
        else if (kept->offset != row->offset)
            return why_set(why, "line %d: Partition %d of topic %.*s has the offset %lld, but %lld in line %d.",
                           row->line, row->partition, SHOWN(row->topic), (long long)row->offset,
                           (long long)kept->offset, kept->line);
    }
    csv->count = count;
    return true;
}

bool offsets_csv_parse(struct slice text, struct arena *arena, struct offsets_csv *csv, char why[WHY_SIZE])
{
    struct offsets_csv_reader reader = {.rest = text, .arena = arena, .why = why, .line = 1};
    struct offsets_csv_record record;
    *csv = (struct offsets_csv){0};
    reader.separator = offsets_csv_find_separator(&reader);
    for (;;) {
        struct offsets_csv_row row;
        if (!offsets_csv_read_record(&reader, &record))
            return false;
        if (record.count == 0)
            break;
        if (reader.column_count == 0 && offsets_csv_take_header(&reader, &record))
            continue;
        if (!offsets_csv_read_row(&reader, &record, &row))
            return false;
        ARRAY_APPEND(arena, csv->rows, csv->count, &row);
        if (arena->failed)
            return why_set(why, "line %d: Out of memory.", record.line);
    }
    if (csv->count == 0)
        return why_set(why, "line %d: The file ends without any offset.", reader.line);
    csv->has_groups = reader.places[COLUMN_GROUP] >= 0;
    return offsets_csv_remove_duplicates(csv, why);
}

/* ---- output ------------------------------------------------------------------------------------------------------ */

/* A name such as =1+1 gets no apostrophe in front, which Kafka's tool would take for a part of the name. */
static void offsets_csv_print_name(FILE *out, struct slice name)
{
    bool is_plain = true;
    for (size_t i = 0; i < name.length; i++)
        is_plain &= isalnum(name.data[i]) || name.data[i] == '.' || name.data[i] == '_' || name.data[i] == '-';
    fputs(is_plain ? "" : "\"", out);
    for (size_t i = 0; i < name.length; i++) {
        if (name.data[i] == '"')
            fputc('"', out);
        fputc(name.data[i], out);
    }
    fputs(is_plain ? "," : "\",", out);
}

void offsets_csv_print(FILE *out, const struct offsets_csv_row *row)
{
    if (row->group.length > 0)
        offsets_csv_print_name(out, row->group);
    offsets_csv_print_name(out, row->topic);
    fprintf(out, "%d,%lld\n", row->partition, (long long)row->offset);
}

/* ---- names that spreadsheets change ------------------------------------------------------------------------------ */

/* NAN: the name is not a decimal number. */
static double offsets_csv_number(struct slice name)
{
    char text[OFFSETS_CSV_NUMBER_SIZE], *end;
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(name));
    if (name.length == 0 || strspn(text, "0123456789.eE+-") != name.length)
        return NAN;
    double number = strtod(text, &end);
    return *end == '\0' ? number : NAN;
}

bool offsets_csv_is_value(struct slice name)
{
    return !isnan(offsets_csv_number(name)) || words_equal(name, "true") || words_equal(name, "false");
}

bool offsets_csv_may_become(struct slice original, struct slice saved)
{
    bool has_leading_zero = saved.length > 1 && saved.data[0] == '0' && isdigit(saved.data[1]);
    if (slice_equal(original, saved) || has_leading_zero)
        return false;
    if (slice_equal_string(saved, "TRUE") || slice_equal_string(saved, "FALSE"))
        return words_equal(original, saved.data[0] == 'T' ? "true" : "false");
    return offsets_csv_number(original) == offsets_csv_number(saved);
}
