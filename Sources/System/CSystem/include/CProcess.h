#pragma once

#include <sys/types.h>

/// The maximum number of commands that run at the same time.
#define CPROCESS_COMMANDS_MAX 256

/// Starts the guard: a process that kills the process groups of the running commands when this process ends, even by
/// SIGKILL. Call it once, before the other functions. Returns 0, or an error number.
int cprocess_start_guard(void);

/// Starts a program in its own session and process group, with no controlling terminal, default signal handling and
/// only the standard descriptors.
///
/// Its standard input is an in-memory file. Unlike a pipe, that is complete even if this process is killed.
/// Its standard error is the descriptor `errors`.
/// The kernel kills the program when the calling thread ends, so that thread must also wait for it.
/// Returns 0, or an error number.
int cprocess_spawn(pid_t *id, const char *path, char *const *arguments, char *const *environment, const void *input,
                   size_t size, int errors);

/// Creates a pipe that commands don't inherit, and whose read end does not block. Returns 0, or an error number.
int cprocess_pipe(int ends[2]);

/// Reaps a command that has exited, and returns its wait status.
int cprocess_reap(pid_t id);

/// Sends SIGKILL to the process groups of all running commands.
void cprocess_kill_all(void);

/// Reaps the children that are not commands, such as the orphans that the first process of a container inherits.
/// Never returns.
void cprocess_reap_orphans(void);
