/* Compares this broker's bucket, prefix and endpoint with those of the other brokers.
 *
 * Each broker registers a feature named ringmain.tier.<CRC of bucket and prefix>.<CRC of the endpoint>, which supports
 * only level 0. Any controller stores it. Brokers without one, such as Apache Kafka's, are not counted. */
#include "core/wire/crc32c.h"
#include "replication/tier/bucket/internal.h"

#include <stdio.h>

#define LOCATION_FEATURE "ringmain.tier."

/* How much of two names has to be equal. */
enum { LOCATION_ANY = sizeof LOCATION_FEATURE - 1, LOCATION_PREFIX = LOCATION_ANY + 8, LOCATION_WHOLE = 32 };

void bucket_location_format(const struct s3_settings *settings, char name[BUCKET_LOCATION_SIZE])
{
    const char *endpoint = s3_settings_endpoint(settings);
    uint32_t bucket_crc = crc32c(0, settings->bucket, strlen(settings->bucket) + 1);
    snprintf(name, BUCKET_LOCATION_SIZE, LOCATION_FEATURE "%08x.%08x",
             crc32c(bucket_crc, settings->prefix, strlen(settings->prefix)),
             endpoint == NULL ? 0 : crc32c(0, endpoint, strlen(endpoint)));
}

static const char *location_of(const struct image_broker *broker)
{
    for (int32_t i = 0; i < broker->feature_count; i++)
        if (strncmp(broker->features[i].name, LOCATION_FEATURE, LOCATION_ANY) == 0)
            return broker->features[i].name;
    return "";
}

/* This broker counts with its current settings, whatever it has registered. */
static int location_count(const struct image *image, const char *own, const char *wanted, size_t length)
{
    int count = strncmp(own, wanted, length) == 0;
    for (int32_t i = 0; i < image->broker_count; i++)
        count +=
            image->brokers[i].id != image->node_id && strncmp(location_of(&image->brokers[i]), wanted, length) == 0;
    return count;
}

bool bucket_location_is_minority(const struct image *image, const char *own)
{
    return 2 * location_count(image, own, own, LOCATION_PREFIX) < location_count(image, own, own, LOCATION_ANY);
}

/* Endpoints may differ on purpose, as with a gateway on each machine. Without a majority the lowest id decides. */
bool bucket_location_may_claim(const struct image *image, const char *own)
{
    int peer_count = location_count(image, own, own, LOCATION_PREFIX);
    bool is_first = true;
    if (2 * peer_count <= location_count(image, own, own, LOCATION_ANY))
        return false;
    if (2 * location_count(image, own, own, LOCATION_WHOLE) > peer_count)
        return true;
    for (int32_t i = 0; i < image->broker_count; i++) {
        const struct image_broker *broker = &image->brokers[i];
        const char *other = location_of(broker);
        if (broker->id == image->node_id || strncmp(other, own, LOCATION_PREFIX) != 0)
            continue;
        if (2 * location_count(image, own, other, LOCATION_WHOLE) > peer_count)
            return false;
        is_first &= broker->fenced || broker->id > image->node_id;
    }
    return is_first;
}
