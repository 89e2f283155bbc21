#include "io/sim/sim_page.h"

#include "io/sim/sim_inner.h"

#include <stdlib.h>

struct sim_page {
    size_t reference_count;
    uint8_t bytes[SIM_PAGE_BYTES];
};

const uint8_t *sim_page_bytes(const struct sim_page *page)
{
    static const uint8_t zeros[SIM_PAGE_BYTES];
    return page == NULL ? zeros : page->bytes;
}

void sim_page_write(struct sim_page **page, size_t pos, const uint8_t *bytes, size_t length)
{
    ASSERT(pos + length <= SIM_PAGE_BYTES);
    if (*page == NULL || (*page)->reference_count > 1) {
        if (memcmp(sim_page_bytes(*page) + pos, bytes, length) == 0)
            return;
        struct sim_page *copy = sim_grow(NULL, sizeof(*copy));
        copy->reference_count = 0;
        if (length < SIM_PAGE_BYTES)
            memcpy(copy->bytes, sim_page_bytes(*page), SIM_PAGE_BYTES);
        sim_page_assign(page, copy);
    }
    memmove((*page)->bytes + pos, bytes, length);
}

void sim_page_assign(struct sim_page **page, struct sim_page *source)
{
    if (source != NULL)
        source->reference_count++;
    if (*page != NULL && --(*page)->reference_count == 0)
        free(*page);
    *page = source;
}
