#include <unicase.h>
#include <unictype.h>
#include <uninorm.h>

/* Swift can't import the macros that name the normalization forms. Each function returns `buffer` if the result fits,
 * and replaces the capacity in `length` with the length of the result. */

static inline uint32_t *tandem_compose(const uint32_t *text, size_t count, uint32_t *buffer, size_t *length) {
    return u32_normalize(UNINORM_NFC, text, count, buffer, length);
}

static inline uint32_t *tandem_fold(const uint32_t *text, size_t count, uint32_t *buffer, size_t *length) {
    return u32_casefold(text, count, NULL, UNINORM_NFKC, buffer, length);
}
