/*
 * The C shim for libmicrohttpd 0.9.75 (Debian 12). It wraps the APIs that Swift cannot or should not call directly.
 *
 * It hides variadic calls, va_list, unions, extensible enums, and the sockaddr and epoll structures. This header
 * needs only fixed-width types, so no other module imports <microhttpd.h>.
 *
 * Threads: only the thread that runs a daemon may access it or its connections. The descriptor functions are
 * stateless.
 */
#ifndef CMICROHTTPD_H
#define CMICROHTTPD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct MHD_Connection;
struct MHD_Response;
struct cmicrohttpd_daemon;

/* --- The daemon ---------- */

/* A connection's buffer for the heads of a request and its response. A larger one costs an mmap per connection. */
#define CMICROHTTPD_CONNECTION_BYTES 32768
/* What a header, cookie or trailer takes in that buffer, besides its text. */
#define CMICROHTTPD_FIELD_BYTES 64

/* Called on the thread that runs the daemon. `context` is what `connection_opened` returned. */
struct cmicrohttpd_callbacks {
  /* Passed to `connection_opened`, `refusal_due` and `log`. */
  void *loop;
  /* The library opened a connection for a socket. Returns the connection's context, never NULL. */
  void *(*connection_opened)(void *loop, struct MHD_Connection *connection, int descriptor);
  /* The last callback for this context. */
  void (*connection_closed)(void *context);
  /* A request line has arrived. `target` is raw, may not be NUL-terminated, and is valid only during the call. */
  void (*request_began)(void *context, const uint8_t *target, size_t target_bytes);
  /* The library's access handler, called for the headers, each body chunk and the end of the request. Returning false
     closes the connection. */
  bool (*request_continued)(void *context, struct MHD_Connection *connection, const char *method, const char *version,
                            const uint8_t *piece, size_t piece_bytes);
  /* The response was written (`completed`) or the request was aborted. Called once per `request_began`. */
  void (*request_ended)(void *context, bool completed);
  /* The library is about to reject a request with its own HTML and close the connection. It identifies neither the
     connection nor the request. Nothing is sent before this call returns. `about` is one of the CMICROHTTPD_OWN
     values. */
  void (*refusal_due)(void *loop, unsigned int status, int about);
  /* A line of the library's own log, not NUL-terminated. */
  void (*log)(void *loop, const char *line, size_t line_bytes);
};

/* The library is rejecting a request's head. */
#define CMICROHTTPD_OWN_HEAD 1
/* The library is rejecting a request's chunked body. */
#define CMICROHTTPD_OWN_CHUNKS 2

/* Starts a daemon with no listening socket and no thread, or returns NULL. The callbacks are copied. */
struct cmicrohttpd_daemon *cmicrohttpd_start(const struct cmicrohttpd_callbacks *callbacks,
                                             unsigned int connections_max);
/* Readable when the daemon has work: wait on it no longer than `cmicrohttpd_timeout_ms`. */
int cmicrohttpd_descriptor(const struct cmicrohttpd_daemon *daemon);
/* How long the caller may wait before `cmicrohttpd_run`. -1 means indefinitely. */
int cmicrohttpd_timeout_ms(struct cmicrohttpd_daemon *daemon);
/* Serves what is ready, without blocking. */
bool cmicrohttpd_run(struct cmicrohttpd_daemon *daemon);
/* Transfers an accepted socket to the library. On failure, closes the socket and returns false. */
bool cmicrohttpd_add(struct cmicrohttpd_daemon *daemon, int descriptor);
/* Closes every connection and frees the daemon. No connection may be suspended: the library would abort the process. */
void cmicrohttpd_stop(struct cmicrohttpd_daemon *daemon);
/* Call once per process. Ignores SIGPIPE, and makes a library panic print to standard error and abort. */
void cmicrohttpd_prepare_process(void);

/* --- A connection ---------- */

void cmicrohttpd_suspend(struct MHD_Connection *connection);
void cmicrohttpd_resume(struct MHD_Connection *connection);

/* Whether all headers of the current request have arrived. */
bool cmicrohttpd_has_whole_head(struct MHD_Connection *connection);
/* How much of the connection's buffer the current request's head, cookies and trailers take. */
size_t cmicrohttpd_request_bytes(struct MHD_Connection *connection);
/* Whether the library has stopped reading a request's body, because its buffer is full, or because it has queued an
   error of its own. Each call takes CMICROHTTPD_FIELD_BYTES of the buffer until the request ends. */
bool cmicrohttpd_is_stuck(struct MHD_Connection *connection);
/* Makes the library close the connection after one second without traffic, unless it is suspended. Each run visits
   every such connection. Must not be called from a callback, in which the library may be closing it already. */
void cmicrohttpd_expire(struct MHD_Connection *connection);

/* Header violations. The library itself accepts all of these. */
#define CMICROHTTPD_BAD_NAME 0x001               /* a name with a byte outside RFC 9110's token */
#define CMICROHTTPD_BAD_VALUE 0x002              /* a control character in a value */
#define CMICROHTTPD_REPEATED_LENGTH 0x004        /* more than one Content-Length, or a list in it */
#define CMICROHTTPD_BAD_LENGTH 0x008             /* a Content-Length with non-digits */
#define CMICROHTTPD_LENGTH_AND_ENCODING 0x010    /* both Content-Length and Transfer-Encoding */
#define CMICROHTTPD_UNSUPPORTED_ENCODING 0x020   /* Transfer-Encoding is not exactly `chunked` */
#define CMICROHTTPD_MISSING_HOST 0x040           /* HTTP/1.1 without Host */
#define CMICROHTTPD_REPEATED_HOST 0x080          /* more than one Host */
#define CMICROHTTPD_HEADERS_TOO_LARGE 0x100      /* over the count limit or the size limit */
#define CMICROHTTPD_ENCODING_BEFORE_1_1 0x200    /* Transfer-Encoding in HTTP/1.0 (RFC 9112 §6.1: faulty framing) */
#define CMICROHTTPD_REPEATED_TYPE 0x400          /* more than one Content-Type */
#define CMICROHTTPD_LOST_BYTES 0x800             /* a folded line, a NUL or a nameless line was dropped */

struct cmicrohttpd_head {
  uint32_t violations;
  bool has_length;
  bool is_chunked;
  /* Saturates at UINT64_MAX. */
  uint64_t content_length;
  /* The number of bytes written to `packed`. Each header is stored as its name length and value length (16 bits each,
     little-endian), followed by the name and the value. */
  size_t packed_bytes;
};

/* Validates and packs the request's headers in one pass, in the order received. `method` and `version` must be the
   pointers passed to `request_continued`. Each header counts as its name and value plus 4 bytes, so a buffer of
   `header_bytes_max` is large enough. Headers over the limits are not packed. */
void cmicrohttpd_inspect(struct MHD_Connection *connection, const char *method, const char *version,
                         size_t headers_max, size_t header_bytes_max, uint8_t *packed, size_t packed_bytes_max,
                         struct cmicrohttpd_head *head);

/* --- A response ---------- */

/* Creates a response with a copy of this body. Returns NULL if out of memory. */
struct MHD_Response *cmicrohttpd_reply(const uint8_t *body, size_t body_bytes);
/* Creates a response with no body and no Content-Length, which closes its connection. Returns NULL if out of memory. */
struct MHD_Response *cmicrohttpd_reply_without_length(void);

/* Supplies the next bytes of a streamed response. Returns the number of bytes written to `room`, 0 after suspending the
   connection, or one of the two values below. */
typedef int64_t (*cmicrohttpd_stream_read)(void *stream, uint8_t *room, size_t room_bytes);
/* The body is complete. */
#define CMICROHTTPD_STREAM_END (-1)
/* The body can't be completed: close the connection. */
#define CMICROHTTPD_STREAM_ABORT (-2)
/* The library is done with the stream. */
typedef void (*cmicrohttpd_stream_released)(void *stream);
/* Creates a response whose body `read` supplies. `length` is -1 if unknown. On NULL, `released` is not called. */
struct MHD_Response *cmicrohttpd_streamed_reply(int64_t length, void *stream, cmicrohttpd_stream_read read,
                                                cmicrohttpd_stream_released released);

/* Both strings are copied. */
void cmicrohttpd_add_header(struct MHD_Response *reply, const char *name, const char *value);
/* Queues the response and releases the caller's reference to it. Returns false if the library rejects it. */
bool cmicrohttpd_queue(struct MHD_Connection *connection, unsigned int status, struct MHD_Response *reply);

/* --- Sockets and waiting ---------- */

/* Creates a non-blocking listening socket, bound exclusively to an IPv4 or IPv6 literal. Port 0 selects a free port.
   Accepted connections inherit TCP keep-alive. Returns the descriptor and sets `bound_port`, or returns -errno. */
int cmicrohttpd_listen(const char *host, uint16_t port, int backlog, uint16_t *bound_port);
/* Accepts a connection. Returns a non-blocking descriptor, or -errno. */
int cmicrohttpd_accept(int listener);
/* Copies received bytes without consuming them. Returns the byte count (0 at EOF) or -errno. */
int64_t cmicrohttpd_peek(int descriptor, uint8_t *room, size_t room_bytes);
/* Reads without blocking. Returns the byte count (0 at EOF) or -errno. */
int64_t cmicrohttpd_receive(int descriptor, uint8_t *buffer, size_t capacity);
/* Creates two connected, non-blocking local sockets. */
bool cmicrohttpd_pair(int ends[2]);
/* Sets TCP_NODELAY. */
void cmicrohttpd_disable_delay(int descriptor);
/* The local or remote IP address, with IPv4 mapped to IPv6. False if the connection is gone. */
bool cmicrohttpd_address(int descriptor, bool is_local, uint8_t bytes[16]);
/* Sends without blocking and without SIGPIPE. Returns the byte count or -errno. */
int64_t cmicrohttpd_send(int descriptor, const uint8_t *bytes, size_t bytes_count);
/* Discards received bytes. Returns true while the peer may still send. */
bool cmicrohttpd_discard(int descriptor);
/* Whether a send would not block. */
bool cmicrohttpd_is_writable(int descriptor);
void cmicrohttpd_shutdown(int descriptor);
void cmicrohttpd_shutdown_sending(int descriptor);
void cmicrohttpd_close(int descriptor);
/* Raises the process's limit of open files as far as allowed and returns it. */
uint64_t cmicrohttpd_raise_descriptor_limit(void);
/* Opens a placeholder descriptor, to be closed when the process runs out of them. Returns -errno on failure. */
int cmicrohttpd_spare_descriptor(void);

/* An eventfd, or -errno. */
int cmicrohttpd_event(void);
void cmicrohttpd_event_raise(int event);
void cmicrohttpd_event_clear(int event);

#define CMICROHTTPD_READABLE 1  /* on each arrival of bytes, and at EOF */
#define CMICROHTTPD_GONE 2      /* the peer closed or reset; reported once each time it is watched */
#define CMICROHTTPD_READABLE_LEVEL 3  /* while readable */
#define CMICROHTTPD_WRITABLE_LEVEL 4  /* while writable */
#define CMICROHTTPD_EITHER_LEVEL 5    /* while readable or writable */
/* An epoll descriptor, or -errno. */
int cmicrohttpd_watcher(void);
/* Reports this descriptor's events as `key` until it is closed. A second call re-arms it. Returns 0 or -errno. */
int cmicrohttpd_watch(int watcher, int descriptor, uint64_t key, int interest);
void cmicrohttpd_unwatch(int watcher, int descriptor);
/* Waits at most `timeout_ms` (-1: indefinitely), fills `keys` and returns the number of events. */
int cmicrohttpd_wait(int watcher, uint64_t *keys, int keys_max, int timeout_ms);
/* Waits until one of three descriptors is readable; returns a bit for each (1, 2, 4). */
int cmicrohttpd_wait_three(int first, int second, int third, int timeout_ms);

/* "Sun, 06 Nov 1994 08:49:37 GMT" (29 characters and a NUL), for replies written without the library. */
void cmicrohttpd_http_date(char text[30]);

#endif
