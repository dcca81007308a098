#include "CChecksum.h"

#include <pthread.h>
#include <string.h>

#define POLYNOMIAL 0x82F63B78u

/* Table n processes the byte that is n positions before the end. */
static uint32_t tables[8][256];
static pthread_once_t tables_once = PTHREAD_ONCE_INIT;

static void make_tables(void) {
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t remainder = byte;
    for (int bit = 0; bit < 8; bit++) remainder = (remainder >> 1) ^ (remainder & 1 ? POLYNOMIAL : 0);
    tables[0][byte] = remainder;
  }
  for (int place = 1; place < 8; place++) {
    for (uint32_t byte = 0; byte < 256; byte++) {
      uint32_t before = tables[place - 1][byte];
      tables[place][byte] = tables[0][before & 0xFF] ^ (before >> 8);
    }
  }
}

static uint64_t word_at(const uint8_t *bytes) {
  uint64_t word = 0;
  for (int place = 0; place < 8; place++) word |= (uint64_t)bytes[place] << (8 * place);
  return word;
}

__attribute__((noinline)) static uint32_t by_tables(uint32_t remainder, const uint8_t *bytes, size_t count) {
  pthread_once(&tables_once, make_tables);
  for (; count >= 8; bytes += 8, count -= 8) {
    uint64_t mixed = word_at(bytes) ^ remainder;
    remainder = 0;
    for (int place = 0; place < 8; place++) remainder ^= tables[7 - place][(mixed >> (8 * place)) & 0xFF];
  }
  for (; count > 0; bytes++, count--) remainder = tables[0][(remainder ^ *bytes) & 0xFF] ^ (remainder >> 8);
  return remainder;
}

#if defined(__x86_64__)

/* The instruction takes three cycles, but a new one can start in each. Three lanes of a block therefore take the time
   of one. */
#define LANE_BYTES 4096
#define BLOCK_BYTES (3 * LANE_BYTES)
/* x^(8 * LANE_BYTES - 32) modulo the polynomial, with its bits reversed like a remainder's. */
#define LANE_FACTOR 0xC38A7543u

__attribute__((target("sse4.2"))) static uint64_t add_word(uint64_t remainder, const uint8_t *bytes) {
  uint64_t word;
  memcpy(&word, bytes, 8);
  return __builtin_ia32_crc32di(remainder, word);
}

/* The remainder after a lane of zeros. The instruction reduces the carry-less product, and multiplies it by x^32. */
__attribute__((target("sse4.2"))) static uint64_t skip_lane(uint64_t remainder) {
  uint64_t product = 0;
  for (int bit = 0; bit < 32; bit++) {
    if (LANE_FACTOR >> bit & 1) product ^= remainder << (bit + 1);
  }
  return __builtin_ia32_crc32di(0, product);
}

__attribute__((target("sse4.2"))) static uint64_t add_block(uint64_t remainder, const uint8_t *bytes) {
  uint64_t first = remainder, second = 0, third = 0;
  for (size_t offset = 0; offset < LANE_BYTES; offset += 8) {
    first = add_word(first, bytes + offset);
    second = add_word(second, bytes + LANE_BYTES + offset);
    third = add_word(third, bytes + 2 * LANE_BYTES + offset);
  }
  return skip_lane(skip_lane(first) ^ second) ^ third;
}

__attribute__((target("sse4.2"))) static uint32_t by_instruction(uint32_t remainder, const uint8_t *bytes,
                                                                 size_t count) {
  uint64_t wide = remainder;
  for (; count >= BLOCK_BYTES; bytes += BLOCK_BYTES, count -= BLOCK_BYTES) wide = add_block(wide, bytes);
  for (; count >= 8; bytes += 8, count -= 8) wide = add_word(wide, bytes);
  remainder = (uint32_t)wide;
  for (; count > 0; bytes++, count--) remainder = __builtin_ia32_crc32qi(remainder, *bytes);
  return remainder;
}

__attribute__((target("sse4.2"))) static uint32_t by_instruction_of_number(uint32_t remainder, uint64_t number,
                                                                           size_t count) {
  if (count == 8) return (uint32_t)__builtin_ia32_crc32di(remainder, number);
  for (; count > 0; number >>= 8, count--) remainder = __builtin_ia32_crc32qi(remainder, (uint8_t)number);
  return remainder;
}

static int has_instruction(void) { return __builtin_cpu_supports("sse4.2"); }

#elif defined(__aarch64__) && defined(__linux__)

#include <sys/auxv.h>
#ifndef HWCAP_CRC32
#define HWCAP_CRC32 (1 << 7)
#endif

__attribute__((target("crc"))) static uint32_t by_instruction(uint32_t remainder, const uint8_t *bytes, size_t count) {
  for (; count >= 8; bytes += 8, count -= 8) remainder = __builtin_arm_crc32cd(remainder, word_at(bytes));
  for (; count > 0; bytes++, count--) remainder = __builtin_arm_crc32cb(remainder, *bytes);
  return remainder;
}

static int has_instruction(void) { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }

#else

static uint32_t by_instruction(uint32_t remainder, const uint8_t *bytes, size_t count) {
  return by_tables(remainder, bytes, count);
}

static int has_instruction(void) { return 0; }

#endif

uint32_t cchecksum_crc32c(uint32_t remainder, const uint8_t *bytes, size_t count) {
  return has_instruction() ? by_instruction(remainder, bytes, count) : by_tables(remainder, bytes, count);
}

uint32_t cchecksum_crc32c_number(uint32_t remainder, uint64_t number, size_t count) {
#if defined(__x86_64__)
  if (has_instruction()) return by_instruction_of_number(remainder, number, count);
#endif
  uint8_t bytes[8];
  for (int place = 0; place < 8; place++) bytes[place] = (uint8_t)(number >> (8 * place));
  return cchecksum_crc32c(remainder, bytes, count);
}
