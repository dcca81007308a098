#include <stdlib.h>
#include <unicase.h>
#include <unictype.h>
#include <uninorm.h>

/* Swift can't import the macros that name the normalization forms. The caller frees each result. */

static inline uint32_t *tandem_compose(const uint32_t *text, size_t count, size_t *result_count) {
    return u32_normalize(UNINORM_NFC, text, count, NULL, result_count);
}

static inline uint32_t *tandem_fold(const uint32_t *text, size_t count, size_t *result_count) {
    return u32_casefold(text, count, NULL, UNINORM_NFKC, NULL, result_count);
}
