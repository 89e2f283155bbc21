#include "core/metrics/drive_load.h"

#include "io/base/check.h"
#include "io/base/duration.h"

#include <stdlib.h>
#include <string.h>

enum {
    FIELD_WRITE_SECTORS = 6,
    FIELD_IO_TICKS = 9,
    FIELD_TIME_IN_QUEUE = 10,
    SECTOR_BYTES = 512,
    PPM = 1000000,
    LOG_MIN_BYTES = 1 << 20, /* with less, checkpoints and the metadata log would decide the ratio */
    SATURATED_BUSY_PPM = 900000,
    SATURATED_DEPTH = 8, /* an SSD serves several requests at once, so it can be always busy and far from its limit */
};

bool drive_sample_parse(struct drive_sample *sample, const char *text)
{
    uint64_t fields[FIELD_TIME_IN_QUEUE + 1];
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        char *end;
        fields[i] = strtoull(text, &end, 10);
        if (end == text)
            return false;
        text = end;
    }
    sample->written_bytes = (int64_t)(fields[FIELD_WRITE_SECTORS] * SECTOR_BYTES & INT64_MAX);
    sample->busy_ms = (uint32_t)fields[FIELD_IO_TICKS];
    sample->queue_ms = (uint32_t)fields[FIELD_TIME_IN_QUEUE];
    return true;
}

void drive_load_add(struct drive_load *load, const struct drive_sample *sample)
{
    if (load->_count == DRIVE_LOAD_SAMPLES)
        memmove(load->_samples, load->_samples + 1, (size_t)--load->_count * sizeof *load->_samples);
    load->_samples[load->_count++] = *sample;
}

struct drive_figures drive_load_figures(const struct drive_load *load)
{
    struct drive_figures figures = {-1, -1, -1, -1};
    if (load->_count == 0)
        return figures;
    const struct drive_sample *first = load->_samples, *last = first + load->_count - 1;
    const struct drive_sample *previous = last == first ? last : last - 1;
    int64_t log_bytes = last->log_bytes - first->log_bytes, written_bytes = last->written_bytes - first->written_bytes;
    int64_t elapsed_ms = (last->time_ns - previous->time_ns) / NS_PER_MS;
    figures.written_bytes = last->written_bytes;
    if (log_bytes >= LOG_MIN_BYTES && written_bytes >= 0)
        figures.amplification_ppm = (int64_t)((double)written_bytes / (double)log_bytes * PPM);
    if (elapsed_ms > 0) {
        int64_t busy_ms = last->busy_ms - previous->busy_ms, queue_ms = last->queue_ms - previous->queue_ms;
        figures.busy_ppm = (MIN(busy_ms, elapsed_ms)) * PPM / elapsed_ms;
        figures.is_saturated = figures.busy_ppm >= SATURATED_BUSY_PPM && queue_ms >= SATURATED_DEPTH * elapsed_ms;
    }
    return figures;
}
