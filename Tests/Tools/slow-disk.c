/* A library for LD_PRELOAD that delays a process's disk operations. See the script slow-disk. */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STEP_MILLISECONDS 20

static char directory[PATH_MAX / 2];

/* Copies the variable at startup, because getenv is unsafe once another thread may call setenv. */
__attribute__((constructor)) static void find_directory(void) {
  const char *value = getenv("SLOW_DISK");
  if (value != NULL) snprintf(directory, sizeof directory, "%s", value);
}

/* A delay is the target of a symbolic link, which a test can replace atomically, and which needs no descriptor. */
static long read_milliseconds(const char *path) {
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
    long left = read_milliseconds(path) - waited;
    if (left <= 0) break;
    usleep(1000 * (left < STEP_MILLISECONDS ? left : STEP_MILLISECONDS));
  }
  errno = saved_errno;
}

int fsync(int descriptor) {
  delay("syncs", "");
  return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  delay("syncs", "");
  return syscall(SYS_fdatasync, descriptor);
}

ssize_t pread(int descriptor, void *buffer, size_t count, off_t offset) {
  char thread[16] = {0};
  prctl(PR_GET_NAME, thread);
  delay("reads-", thread);
  return syscall(SYS_pread64, descriptor, buffer, count, offset);
}
