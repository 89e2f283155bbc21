/* io/sim/sim_page.h -- the pages of simulated files. NULL is a page of zeros, so that a preallocated file takes no
 * memory. Pages are copied on write: the page cache, the device and the disk after a power loss share equal ones. Each
 * pointer to a page holds a reference. */
#ifndef RINGMAIN_IO_SIM_SIM_PAGE_H
#define RINGMAIN_IO_SIM_SIM_PAGE_H

#include <stddef.h>
#include <stdint.h>

enum { SIM_PAGE_BYTES = 4096 };

struct sim_page;

const uint8_t *sim_page_bytes(const struct sim_page *page);
void sim_page_write(struct sim_page **page, size_t pos, const uint8_t *bytes, size_t length);
void sim_page_assign(struct sim_page **page, struct sim_page *source); /* releases the page that was there */

#endif
