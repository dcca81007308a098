/* A library for LD_PRELOAD that delays a process's disk operations. See the script slow-disk. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STEP_MILLISECONDS 20

static char directory[PATH_MAX / 2];
static _Atomic uint64_t random_state;

/* Copies the variable at startup, because getenv is unsafe once another thread may call setenv. */
__attribute__((constructor)) static void find_directory(void) {
  const char *value = getenv("SLOW_DISK");
  if (value != NULL) snprintf(directory, sizeof directory, "%s", value);
  for (const char *next = directory; *next != 0; next++) random_state = random_state * 31 + *next;
}

/* A setting is the target of a symbolic link, which a test can replace atomically, and which needs no descriptor. */
static long read_setting(const char *path) {
  char text[16] = {0};
  return readlink(path, text, sizeof text - 1) > 0 ? atol(text) : 0;
}

/* Reads the delay again after each step, so that a test can end a hang. */
static void delay(const char *operation, const char *thread) {
  if (directory[0] == 0) return;
  int saved_errno = errno;
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s%s", directory, operation, thread);
  for (long waited = 0;; waited += STEP_MILLISECONDS) {
    long left = read_setting(path) - waited;
    if (left <= 0) break;
    usleep(1000 * (left < STEP_MILLISECONDS ? left : STEP_MILLISECONDS));
  }
  errno = saved_errno;
}

/* SplitMix64. The directory's name is the seed, so nodes differ and runs repeat. */
static uint64_t next_random(void) {
  uint64_t value = atomic_fetch_add(&random_state, 0x9E3779B97F4A7C15);
  value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9;
  value = (value ^ value >> 27) * 0x94D049BB133111EB;
  return value ^ value >> 31;
}

static void delay_sync(void) {
  if (directory[0] == 0) return;
  int saved_errno = errno;
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/fast-percent", directory);
  long fast_percent = read_setting(path);
  errno = saved_errno;
  if ((long)(next_random() % 100) >= fast_percent) delay("syncs", "");
}

int fsync(int descriptor) {
  delay_sync();
  return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  delay_sync();
  return syscall(SYS_fdatasync, descriptor);
}

ssize_t pread(int descriptor, void *buffer, size_t count, off_t offset) {
  char thread[16] = {0};
  prctl(PR_GET_NAME, thread);
  delay("reads-", thread);
  return syscall(SYS_pread64, descriptor, buffer, count, offset);
}
