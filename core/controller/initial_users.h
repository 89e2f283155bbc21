/* core/controller/initial_users.h -- creates each user of ringmain.initial.scram.users at most once.
 *
 * The users are created with a new cluster, when the first broker with a SASL listener registers in a cluster that has
 * had none, and by a restore from a backup without users. A marker for each name is stored in the metadata log, also if
 * the user is not created, and a name that has a marker is never created again. A user that exists is never changed.
 *
 * A marker is a ConfigRecord of broker -1 with the user's name as its key. No request can describe or alter a negative
 * broker id. It must be an integer: Apache Kafka's ConfigurationControlManager.replay ends the node otherwise.
 *
 * Pure. Memory: the controller's arena; the records point into `users`. Errors: ERR_NO_MEMORY.
 */
#ifndef RINGMAIN_CORE_CONTROLLER_INITIAL_USERS_H
#define RINGMAIN_CORE_CONTROLLER_INITIAL_USERS_H

#include "core/controller/controller.h"

enum initial_users_action { INITIAL_USERS_CREATE, INITIAL_USERS_SKIP };

/* `users` holds SCRAM credential records. Those whose names have a marker are ignored. */
enum err initial_users_apply(struct controller *controller, const struct meta_records *users,
                             enum initial_users_action action) MUST_CHECK;
/* Call it after the decision about a broker's registration, whose records it reads. */
enum err initial_users_after_registration(struct controller *controller, const struct meta_records *users) MUST_CHECK;
/* The user does not exist, and the setting has not created it. */
bool initial_users_was_skipped(const struct image *image, struct slice name);
/* Whether the record is a marker that a backup keeps. One without credentials omits the markers of the users that
 * exist, so that a restore creates those, and only those, again. */
bool initial_users_is_backed_up(const struct image *image, const struct config_record *record);

#endif
