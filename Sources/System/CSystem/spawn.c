#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "CProcess.h"

// The ids of the commands that are not reaped yet, in memory that the guard shares. 0 marks a free slot.
static _Atomic pid_t *commands;

// Replaces one occurrence of `old` in `commands`, and returns whether there was one.
static bool replace_command(pid_t old, pid_t replacement) {
  for (int slot = 0; slot < CPROCESS_COMMANDS_MAX; slot++) {
    pid_t expected = old;
    if (atomic_compare_exchange_strong(&commands[slot], &expected, replacement)) return true;
  }
  return false;
}

static bool is_command(pid_t id) { return replace_command(id, id); }

void cprocess_kill_all(void) {
  for (int slot = 0; slot < CPROCESS_COMMANDS_MAX; slot++) {
    const pid_t id = commands[slot];
    if (id > 0) kill(-id, SIGKILL);
  }
}

// A new child must not run this process's signal handlers. Returns the previous mask.
static sigset_t block_signals(void) {
  sigset_t all, previous;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  return previous;
}

// Runs in the fork of a process with threads, so it makes only async-signal-safe calls. All signals stay blocked.
static _Noreturn void run_guard(int pipe_end) {
  // With its own session and name, the guard survives a SIGKILL that selects the worker by group or by name.
  setsid();
  prctl(PR_SET_NAME, "guard");
  strncpy(program_invocation_name, "guard", strlen(program_invocation_name));
  dup2(pipe_end, STDIN_FILENO);
  closefrom(STDIN_FILENO + 1);
  // Nothing is ever written, so the read returns when the worker has ended.
  char byte;
  while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR) {}
  cprocess_kill_all();
  _exit(0);
}

int cprocess_start_guard(void) {
  const size_t size = CPROCESS_COMMANDS_MAX * sizeof *commands;
  commands = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  int ends[2];
  if (commands == MAP_FAILED || pipe2(ends, O_CLOEXEC) != 0) return errno;
  const sigset_t mask = block_signals();
  const pid_t id = fork();
  if (id == 0) run_guard(ends[0]);
  const int error = id < 0 ? errno : 0;
  pthread_sigmask(SIG_SETMASK, &mask, NULL);
  close(ends[0]);
  return error;
}

// Runs in the child of vfork. Returns an error number if the program does not start.
static __attribute__((noinline)) int execute(pid_t worker, int input, int errors, const char *path,
                                             char *const *arguments, char *const *environment) {
  // In a background group of the worker's session, a command that used the terminal would be stopped forever.
  if (setsid() < 0) return errno;
  // The death signal ends at least the command itself if the guard is killed too. posix_spawn can't set it.
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) return errno;
  if (getppid() != worker) return ESRCH;
  // This child still holds the guard's pipe open, so the guard can't miss the entry.
  if (!replace_command(0, getpid())) return EAGAIN;
  if (dup2(input, STDIN_FILENO) < 0 || dup2(errors, STDERR_FILENO) < 0) return errno;
  closefrom(STDERR_FILENO + 1);
  for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  execve(path, arguments, environment);
  return errno;
}

int cprocess_spawn(pid_t *id, const char *path, char *const *arguments, char *const *environment, const void *input,
                   size_t size, int errors) {
  const int file = memfd_create("message", MFD_CLOEXEC);
  if (file < 0) return errno;
  const ssize_t written = pwrite(file, input, size, 0);
  // Volatile, because the child writes it: the child shares this memory until it starts the program or exits.
  volatile int error = written < 0 ? errno : (size_t)written < size ? ENOSPC : 0;
  if (!error) {
    const pid_t worker = getpid();
    const sigset_t mask = block_signals();
    const pid_t child = vfork();
    if (child == 0) {
      error = execute(worker, file, errors, path, arguments, environment);
      _exit(127);
    }
    if (child < 0) error = errno;
    pthread_sigmask(SIG_SETMASK, &mask, NULL);
    if (child > 0 && error) cprocess_reap(child);
    *id = child;
  }
  close(file);
  return error;
}

int cprocess_pipe(int ends[2]) {
  if (pipe2(ends, O_CLOEXEC) != 0) return errno;
  fcntl(ends[0], F_SETFL, O_NONBLOCK);
  return 0;
}

int cprocess_reap(pid_t id) {
  int status = -1;
  while (waitpid(id, &status, 0) < 0 && errno == EINTR) {}
  replace_command(id, 0);
  return status;
}

void cprocess_reap_orphans(void) {
  while (true) {
    siginfo_t child;
    const bool has_exited = waitid(P_ALL, 0, &child, WEXITED | WNOWAIT) == 0;
    if (has_exited && !is_command(child.si_pid)) {
      waitpid(child.si_pid, NULL, WNOHANG);
    } else {
      // The command's own thread is about to reap it, or there is no child because the guard was killed.
      usleep(10000);
    }
  }
}
