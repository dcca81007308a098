#pragma once

#include <sys/types.h>

/// Starts a program in its own process group, with default signal handling and only the standard descriptors.
///
/// Its standard input is an in-memory file. Unlike a pipe, that is complete even if this process is killed.
/// Returns 0, or an error number.
int cprocess_spawn(pid_t *id, const char *path, char *const *arguments, char *const *environment, const void *input,
                   size_t size);
