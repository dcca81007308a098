#include <malloc.h>
#include <stdint.h>

/* Frees a range of a file with fallocate, which Swift's Glibc module omits. Does nothing if the file system can't. */
void callocator_punch_hole(int descriptor, int64_t offset, int64_t length);
