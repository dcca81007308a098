/* A library for LD_PRELOAD that makes chosen calls fail. Each symbolic link in the directory $FAILING_CALLS enables one
   fault, and its target selects the calls:

     stat -> TEXT       stat, lstat and access fail with EIO if the path contains TEXT
     realpath -> TEXT   the same for realpath
     send -> TEXT       send fails with ENOBUFS if the bytes contain TEXT
     thread -> all      pthread_create fails with EAGAIN

   Each failure prints "injected NAME" to standard error. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static bool fails(const char *name, const void *subject, size_t size, int error) {
  char link[PATH_MAX], text[PATH_MAX];
  snprintf(link, sizeof link, "%s/%s", getenv("FAILING_CALLS"), name);
  ssize_t length = readlink(link, text, sizeof text);
  if (length < 0 || !memmem(subject, size, text, (size_t)length)) return false;
  dprintf(STDERR_FILENO, "injected %s\n", name);
  errno = error;
  return true;
}

static bool stat_fails(const char *path) { return fails("stat", path, strlen(path), EIO); }

int stat(const char *path, struct stat *status) { return stat_fails(path) ? -1 : REAL(stat)(path, status); }

int lstat(const char *path, struct stat *status) { return stat_fails(path) ? -1 : REAL(lstat)(path, status); }

int access(const char *path, int mode) { return stat_fails(path) ? -1 : REAL(access)(path, mode); }

char *realpath(const char *path, char *resolved) {
  return fails("realpath", path, strlen(path), EIO) ? NULL : REAL(realpath)(path, resolved);
}

ssize_t send(int socket, const void *bytes, size_t count, int flags) {
  return fails("send", bytes, count, ENOBUFS) ? -1 : REAL(send)(socket, bytes, count, flags);
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *argument) {
  /* Only Dispatch passes attributes. It waits until it gets its thread, which would stall a test. */
  if (!attributes && fails("thread", "all", strlen("all"), EAGAIN)) return EAGAIN;
  return REAL(pthread_create)(thread, attributes, body, argument);
}
