/* The daemon and its callbacks, connections and responses. Only this file and headers.c include <microhttpd.h>. */
#define _GNU_SOURCE
#include "CMicroHTTPD.h"

#include <limits.h>
#include <microhttpd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct cmicrohttpd_daemon {
  struct MHD_Daemon *library;
  struct cmicrohttpd_callbacks callbacks;
  int descriptor;
};

static void *connection_context(struct MHD_Connection *connection) {
  const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
  return info == NULL ? NULL : info->socket_context;
}

/* The library logs this line just before it rejects a request itself, and gives no other signal. The text is from
   0.9.75, and StrictnessTests fails if it changes. */
static const char own_refusal[] = "Error processing request (HTTP response code is %u ('%s')).";

/* The library sets TCP options for every response, which fails on the socket pair of a TLS connection. */
static bool is_about_tcp_options(const char *format) {
  static const char option[] = "Setting %s option to %s state failed", push[] = "Failed to push the data";
  return strncmp(format, option, sizeof option - 1) == 0 || strncmp(format, push, sizeof push - 1) == 0;
}

static void on_log(void *closure, const char *format, va_list arguments) {
  const struct cmicrohttpd_daemon *daemon = closure;
  if (is_about_tcp_options(format)) return;
  if (strncmp(format, own_refusal, sizeof own_refusal - 1) == 0) {
    va_list copy;
    va_copy(copy, arguments);
    unsigned int status = va_arg(copy, unsigned int);
    const char *body = va_arg(copy, const char *);
    va_end(copy);
    /* 1.0.1 responds with 400. 0.9.75 leaves this check to headers.c. */
    if (strstr(body, "Unsupported Transfer-Encoding") != NULL) status = MHD_HTTP_NOT_IMPLEMENTED;
    bool is_chunks = strstr(body, "chunk") != NULL;
    daemon->callbacks.refusal_due(daemon->callbacks.loop, status,
                                  is_chunks ? CMICROHTTPD_OWN_CHUNKS : CMICROHTTPD_OWN_HEAD);
  }
  char line[512];
  int length = vsnprintf(line, sizeof line, format, arguments);
  if (length <= 0) return;
  if ((size_t)length >= sizeof line) length = sizeof line - 1;
  daemon->callbacks.log(daemon->callbacks.loop, line, (size_t)length);
}

static void on_connection(void *closure, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode code) {
  const struct cmicrohttpd_daemon *daemon = closure;
  if (code == MHD_CONNECTION_NOTIFY_STARTED) {
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    int descriptor = info == NULL ? -1 : info->connect_fd;
    *context = daemon->callbacks.connection_opened(daemon->callbacks.loop, connection, descriptor);
  } else if (*context != NULL) {
    daemon->callbacks.connection_closed(*context);
    *context = NULL;
  }
}

/* Keeps the library from parsing the query, of which Swift has its own copy. Before 1.0.7, the library crashes if a
   long query ends without a value and no header follows. The target is in the library's writable read buffer. */
static void hide_query(const char *target) {
  char *mark = strchr(target, '?');
  if (mark != NULL) mark[1] = '\0';
}

/* A request uses its connection's context. HTTP/1.1 handles one request at a time per connection, so no per-request
   allocation is needed. */
static void *on_target(void *closure, const char *target, struct MHD_Connection *connection) {
  const struct cmicrohttpd_daemon *daemon = closure;
  void *context = connection_context(connection);
  if (context != NULL) daemon->callbacks.request_began(context, (const uint8_t *)target, strlen(target));
  hide_query(target);
  return context;
}

static enum MHD_Result on_request(void *closure, struct MHD_Connection *connection, const char *url, const char *method,
                                  const char *version, const char *piece, size_t *piece_bytes, void **context) {
  (void)url; /* The library truncates and alters it, so the target comes from on_target. */
  const struct cmicrohttpd_daemon *daemon = closure;
  if (*context == NULL) return MHD_NO;
  bool goes_on = daemon->callbacks.request_continued(*context, connection, method, version, (const uint8_t *)piece,
                                                     *piece_bytes);
  *piece_bytes = 0;
  return goes_on ? MHD_YES : MHD_NO;
}

static void on_completed(void *closure, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode code) {
  (void)connection;
  const struct cmicrohttpd_daemon *daemon = closure;
  if (*context != NULL) daemon->callbacks.request_ended(*context, code == MHD_REQUEST_TERMINATED_COMPLETED_OK);
  *context = NULL;
}

/* Disables the library's unescaping, which truncates a path at %00. Swift decodes the raw bytes instead. */
static size_t leave_escaped(void *closure, struct MHD_Connection *connection, char *text) {
  (void)closure;
  (void)connection;
  return strlen(text);
}

struct cmicrohttpd_daemon *cmicrohttpd_start(const struct cmicrohttpd_callbacks *callbacks,
                                             unsigned int connections_max) {
  struct cmicrohttpd_daemon *daemon = calloc(1, sizeof *daemon);
  if (daemon == NULL) return NULL;
  daemon->callbacks = *callbacks;
  unsigned int flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_NO_LISTEN_SOCKET | MHD_USE_ERROR_LOG;
  daemon->library = MHD_start_daemon(
      flags, 0, NULL, NULL, on_request, daemon,
      MHD_OPTION_EXTERNAL_LOGGER, on_log, daemon, /* must be the first option */
      MHD_OPTION_NOTIFY_CONNECTION, on_connection, daemon,
      MHD_OPTION_URI_LOG_CALLBACK, on_target, daemon,
      MHD_OPTION_NOTIFY_COMPLETED, on_completed, daemon,
      MHD_OPTION_UNESCAPE_CALLBACK, leave_escaped, daemon,
      MHD_OPTION_CONNECTION_LIMIT, connections_max,
      MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)CMICROHTTPD_CONNECTION_BYTES,
      MHD_OPTION_STRICT_FOR_CLIENT, 0, /* level 1 responds twice to some requests; headers.c validates instead */
      MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1,
      MHD_OPTION_END);
  if (daemon->library == NULL) {
    free(daemon);
    return NULL;
  }
  const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon->library, MHD_DAEMON_INFO_EPOLL_FD);
  daemon->descriptor = info->epoll_fd;
  return daemon;
}

int cmicrohttpd_descriptor(const struct cmicrohttpd_daemon *daemon) { return daemon->descriptor; }

int cmicrohttpd_timeout_ms(struct cmicrohttpd_daemon *daemon) {
  MHD_UNSIGNED_LONG_LONG timeout = 0;
  if (MHD_get_timeout(daemon->library, &timeout) == MHD_NO) return -1;
  return timeout > INT_MAX ? INT_MAX : (int)timeout;
}

bool cmicrohttpd_run(struct cmicrohttpd_daemon *daemon) { return MHD_run(daemon->library) == MHD_YES; }

bool cmicrohttpd_add(struct cmicrohttpd_daemon *daemon, int descriptor) {
  struct sockaddr_storage address;
  socklen_t address_bytes = sizeof address;
  if (getpeername(descriptor, (struct sockaddr *)&address, &address_bytes) != 0) { /* already disconnected */
    close(descriptor);
    return false;
  }
  return MHD_add_connection(daemon->library, descriptor, (const struct sockaddr *)&address, address_bytes) == MHD_YES;
}

void cmicrohttpd_stop(struct cmicrohttpd_daemon *daemon) {
  MHD_stop_daemon(daemon->library);
  free(daemon);
}

static void on_panic(void *closure, const char *file, unsigned int line, const char *reason) {
  (void)closure;
  if (reason == NULL) reason = "no reason given";
  fprintf(stderr, "tandem: libmicrohttpd panicked at %s:%u: %s\n", file, line, reason);
  abort(); /* according to the library's manual, it is never safe to continue */
}

void cmicrohttpd_prepare_process(void) {
  MHD_set_panic_func(on_panic, NULL);
  signal(SIGPIPE, SIG_IGN);
}

void cmicrohttpd_suspend(struct MHD_Connection *connection) { MHD_suspend_connection(connection); }

void cmicrohttpd_resume(struct MHD_Connection *connection) { MHD_resume_connection(connection); }

bool cmicrohttpd_has_whole_head(struct MHD_Connection *connection) {
  return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE) != NULL;
}

bool cmicrohttpd_is_stuck(struct MHD_Connection *connection) {
  if (MHD_get_connection_info(connection, MHD_CONNECTION_INFO_HTTP_STATUS) != NULL) return true;
  /* The library does not report its free space, but it can add a field only if there is some. */
  return MHD_set_connection_value(connection, MHD_FOOTER_KIND, "", NULL) == MHD_NO;
}

void cmicrohttpd_expire(struct MHD_Connection *connection) {
  MHD_set_connection_option(connection, MHD_CONNECTION_OPTION_TIMEOUT, 1u);
}

struct MHD_Response *cmicrohttpd_reply(const uint8_t *body, size_t body_bytes) {
  return MHD_create_response_from_buffer(body_bytes, (void *)body, MHD_RESPMEM_MUST_COPY);
}

static ssize_t read_nothing(void *closure, uint64_t position, char *buffer, size_t buffer_bytes) {
  (void)closure, (void)position, (void)buffer, (void)buffer_bytes;
  return MHD_CONTENT_READER_END_OF_STREAM;
}

struct MHD_Response *cmicrohttpd_reply_without_length(void) {
  struct MHD_Response *response = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 1, read_nothing, NULL, NULL);
  /* Turns chunking off: 0.9.75 would send a last chunk even for HEAD and 304. */
  if (response != NULL) MHD_set_response_options(response, MHD_RF_HTTP_VERSION_1_0_ONLY, MHD_RO_END);
  return response;
}

struct streamed_reply {
  void *stream;
  cmicrohttpd_stream_read read;
  cmicrohttpd_stream_released released;
};

static ssize_t on_stream_read(void *closure, uint64_t position, char *room, size_t room_bytes) {
  (void)position;
  const struct streamed_reply *reply = closure;
  int64_t written = reply->read(reply->stream, (uint8_t *)room, room_bytes);
  if (written == CMICROHTTPD_STREAM_END) return MHD_CONTENT_READER_END_OF_STREAM;
  if (written < 0) return MHD_CONTENT_READER_END_WITH_ERROR;
  return (ssize_t)written;
}

static void on_stream_released(void *closure) {
  struct streamed_reply *reply = closure;
  reply->released(reply->stream);
  free(reply);
}

struct MHD_Response *cmicrohttpd_streamed_reply(int64_t length, void *stream, cmicrohttpd_stream_read read,
                                                cmicrohttpd_stream_released released) {
  struct streamed_reply *reply = malloc(sizeof *reply);
  if (reply == NULL) return NULL;
  *reply = (struct streamed_reply){.stream = stream, .read = read, .released = released};
  uint64_t size = length < 0 ? MHD_SIZE_UNKNOWN : (uint64_t)length;
  size_t block_bytes = length < 0 ? 16 * 1024 : 32 * 1024;
  struct MHD_Response *response =
      MHD_create_response_from_callback(size, block_bytes, on_stream_read, reply, on_stream_released);
  if (response == NULL) free(reply);
  return response;
}

void cmicrohttpd_add_header(struct MHD_Response *reply, const char *name, const char *value) {
  /* The library refuses only line breaks, which no HTTPField has. */
  MHD_add_response_header(reply, name, value);
}

bool cmicrohttpd_queue(struct MHD_Connection *connection, unsigned int status, struct MHD_Response *reply) {
  bool queued = MHD_queue_response(connection, status, reply) == MHD_YES;
  MHD_destroy_response(reply);
  return queued;
}
