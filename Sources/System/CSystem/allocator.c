#define _GNU_SOURCE
#include "CAllocator.h"

#include <fcntl.h>

void callocator_punch_hole(int descriptor, int64_t offset, int64_t length) {
  (void)fallocate(descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, length);
}
