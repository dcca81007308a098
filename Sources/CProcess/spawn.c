#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <unistd.h>

#include "CProcess.h"

int cprocess_spawn(pid_t *id, const char *path, char *const *arguments, char *const *environment, const void *input,
                   size_t size) {
  const int file = memfd_create("message", MFD_CLOEXEC);
  if (file < 0) return errno;
  const ssize_t written = pwrite(file, input, size, 0);
  int error = written < 0 ? errno : (size_t)written < size ? ENOSPC : 0;

  // In glibc, these calls can't fail.
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);

  if (!error) error = posix_spawn_file_actions_adddup2(&actions, file, STDIN_FILENO);
  if (!error) error = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  if (!error) error = posix_spawn(id, path, &actions, &attributes, arguments, environment);
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  close(file);
  return error;
}
