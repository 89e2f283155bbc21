#include "core/config/suggestion.h"

#include "core/config/typos.h"
#include "io/base/prefix.h"

static int suggestion_score(const char *typed, const char *name)
{
    size_t length = strlen(typed);
    if (strcmp(typed, name) == 0)
        return 5;
    if (length < 3 || strlen(name) < 3)
        return 0;
    if (config_is_within_edits(typed, name, 1))
        return 4;
    if (string_starts_with(name, typed))
        return 3;
    if (length >= 6 && config_is_within_edits(typed, name, 2))
        return 2;
    return strstr(name, typed) != NULL || string_starts_with(typed, name);
}

void suggestion_consider(struct suggestion *suggestion, const char *candidate)
{
    const char *typed = suggestion->typed;
    int score = suggestion_score(typed + strspn(typed, "-"), candidate + strspn(candidate, "-"));
    if (score > suggestion->_score) {
        suggestion->_score = score;
        suggestion->best = candidate;
    }
}
