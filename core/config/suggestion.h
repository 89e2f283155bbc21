/* core/config/suggestion.h -- finds the option or command that a mistyped name may mean. Pure. */
#ifndef RINGMAIN_CORE_CONFIG_SUGGESTION_H
#define RINGMAIN_CORE_CONFIG_SUGGESTION_H

struct suggestion {
    const char *typed;
    const char *best; /* the first of the most similar candidates; NULL: none is similar */
    int _score;
};

void suggestion_consider(struct suggestion *suggestion, const char *candidate);

#endif
