/* net/start/ignored_guards.h -- Kafka's keys that have no effect here, although they enforce a rule there.
 *
 * A node that ignored them would run without the rule, so it does not start. A node on whose directories Ringmain has
 * run before only warns, because earlier releases started with these keys and an upgrade must not stop it.
 */
#ifndef RINGMAIN_NET_START_IGNORED_GUARDS_H
#define RINGMAIN_NET_START_IGNORED_GUARDS_H

#include "core/config/config.h"
#include "io/reactor/fs.h"

/* Adds a problem for each such key. It must be called before anything is written to the directories. */
enum err ignored_guards_check(struct fs *fs, const struct config_settings *settings, const struct broker_config *config,
                              struct arena *arena, struct config_problems *problems) MUST_CHECK;

#endif
