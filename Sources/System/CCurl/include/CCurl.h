/* The C shim for libcurl. Swift sees only these functions and simple types: curl_easy_setopt, curl_easy_getinfo and
   curl_multi_setopt are variadic, which Swift cannot call, and curl.h's macros stay out of every Swift build.

   Threads: an engine, its transfers and every callback belong to one thread. Only ccurl_wake may be called from
   others. */
#ifndef CCURL_H
#define CCURL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A curl multi handle, the epoll descriptor it is driven by, and its timer. */
typedef struct ccurl_engine ccurl_engine;
/* A curl easy handle, reused for successive requests. */
typedef struct ccurl_transfer ccurl_transfer;

/* How a transfer ended. */
enum ccurl_outcome {
  CCURL_DONE = 0,
  CCURL_INVALID_URL,
  CCURL_COULD_NOT_CONNECT,
  CCURL_CONNECT_TIMED_OUT,
  CCURL_CONNECTION_LOST,
  /* A callback of the transfer's owner returned false. */
  CCURL_STOPPED_BY_OWNER,
  CCURL_NOT_HTTP,
  CCURL_TOO_MANY_REDIRECTS,
  CCURL_OUT_OF_MEMORY,
};

enum ccurl_tls_failure {
  CCURL_TLS_NONE = 0,
  CCURL_TLS_UNTRUSTED,
  CCURL_TLS_EXPIRED,
  CCURL_TLS_WRONG_NAME,
  CCURL_TLS_REJECTED,
  CCURL_TLS_UNREADABLE_FILE,
  CCURL_TLS_NOT_TLS,
};

typedef struct {
  enum ccurl_outcome outcome;
  enum ccurl_tls_failure tls_failure;
  /* The HTTP status code; 0 if no status line arrived. */
  int32_t status;
  /* errno of the last failed connect, else 0. */
  int32_t system_error;
} ccurl_result;

/* How the owner handled a chunk of a response body. */
enum ccurl_piece {
  /* The transfer must stop. */
  CCURL_UNWANTED = 0,
  CCURL_TAKEN,
  /* Pauses the transfer. The same chunk is delivered again after ccurl_transfer_resume. */
  CCURL_LATER,
};

/* The callbacks to a transfer's owner. `owner` is the pointer given to ccurl_transfer_new. */
typedef struct {
  /* Called once connected, before the request is written, and again before each resend. */
  void (*will_send)(void *owner);
  /* Fills `buffer` with the next bytes of the body; returns how many. */
  size_t (*upload)(void *owner, uint8_t *buffer, size_t capacity);
  /* Rewinds the request body, for a redirect or a resend. */
  void (*rewind)(void *owner);
  /* One line of a response head with its line end: status line, field, or the empty line. false stops the transfer. */
  bool (*head_line)(void *owner, const uint8_t *bytes, size_t length);
  /* A chunk of the response body. */
  enum ccurl_piece (*body)(void *owner, const uint8_t *bytes, size_t length);
} ccurl_callbacks;

/* PEM files for https. NULL selects the system's CAs, or no client certificate. */
typedef struct {
  const char *authorities;
  const char *certificate;
  const char *key;
  /* Whether the system's CAs are trusted in addition to `authorities`. */
  bool trusts_system;
} ccurl_tls;

/* An older libcurl would ignore options that restrict protocols and keep name lookups from blocking. */
#define CCURL_VERSION_MIN "7.87.0"
#define CCURL_VERSION_MIN_NUMBER 0x075700
/* Whether the library loaded at run time has at least that version. May be called before ccurl_initialize. */
bool ccurl_is_supported(void);

/* Must have returned true once before anything else here is called. */
bool ccurl_initialize(void);

/* `wake` is a descriptor from ccurl_wake_open that outlives the engine. NULL with errno set on failure. */
ccurl_engine *ccurl_engine_new(int wake, long idle_connections_max);
/* Closes all connections. Every transfer must have been removed. */
void ccurl_engine_free(ccurl_engine *engine);
/* Adds a prepared transfer, which starts in the next ccurl_engine_run_timers. A connection that it opens belongs to
   `pool`, unless that is 0. */
bool ccurl_engine_add(ccurl_engine *engine, ccurl_transfer *transfer, long pool);
/* Ends the idle connections of a pool, so that the next request opens a new one. */
void ccurl_engine_end_idle(ccurl_engine *engine, long pool);
/* Aborts an unfinished transfer and closes its connection. */
void ccurl_engine_remove(ccurl_engine *engine, ccurl_transfer *transfer);
/* Runs expired timers: transfer starts, connect timeouts, and attempts at the next address. */
void ccurl_engine_run_timers(ccurl_engine *engine);
/* Waits for sockets, a wake-up, a timer or `timeout_ms` (-1: no limit), then processes the events. */
void ccurl_engine_wait(ccurl_engine *engine, int timeout_ms);
/* Takes one finished transfer out of the engine. Returns its owner, or NULL if there is none. */
void *ccurl_engine_next_finished(ccurl_engine *engine, ccurl_result *result);

/* `tls` may be NULL; its strings are copied. NULL if there is no memory. */
ccurl_transfer *ccurl_transfer_new(void *owner, const ccurl_callbacks *callbacks, const ccurl_tls *tls);
void ccurl_transfer_free(ccurl_transfer *transfer);

/* Prepares the next request of a transfer. Everything pointed to is copied.

   `address` is the IP address or host name to connect to; NULL: the URL's host.
   `fields` holds `fields_length` bytes of "Name: value" lines, each ended by a NUL.
   `body` is sent with the head in one write if it is not NULL; if it is NULL, `body_length` bytes come from `upload`.
   `sends_body` is false for a method without a body; no Content-Length is sent then.
   `repeatable` lets libcurl resend the request if the connection closes before a response.
   `alone` forces a new connection. */
bool ccurl_transfer_prepare(ccurl_transfer *transfer, const char *url, const char *address, const char *method,
                            const uint8_t *fields, size_t fields_length, bool sends_body, const uint8_t *body,
                            size_t body_length, long connect_timeout_ms, long redirects_max, bool repeatable,
                            bool alone);
/* Sends the following requests through the proxy at this URL; NULL: directly. Returns false if out of memory. */
bool ccurl_transfer_set_proxy(ccurl_transfer *transfer, const char *url);
/* Sets the maximum TCP segment size of the connections that this transfer opens; 0: the system's default. */
void ccurl_transfer_limit_segments(ccurl_transfer *transfer, int bytes);
/* Resumes a transfer that was paused by CCURL_LATER. Must not be called from a callback. */
void ccurl_transfer_resume(ccurl_transfer *transfer);
/* Whether libcurl sent the request again after a reused connection ended. */
bool ccurl_transfer_was_resent(ccurl_transfer *transfer);
/* Whether any byte of the request went to a socket. */
bool ccurl_transfer_has_sent(ccurl_transfer *transfer);
/* libcurl's error message, which may be empty. Valid until the transfer is prepared again. */
const char *ccurl_transfer_error(ccurl_transfer *transfer);

/* A descriptor that makes ccurl_engine_wait return. -1 with errno set on failure. */
int ccurl_wake_open(void);
/* Thread-safe. */
void ccurl_wake(int wake);
void ccurl_wake_close(int wake);

/* Connects and disconnects within `timeout_ms`, including name resolution; `address` as above. Returns 0 if it
   connected, ECONNREFUSED if the connection was refused, and -1 otherwise. Blocking and thread-safe. */
int ccurl_probe(const char *url, const char *address, long timeout_ms);

/* The buffer size for an IP address as text, including a link-local scope. */
#define CCURL_ADDRESS_BYTES 80

/* Whether the host of a URL is a name, and not an IP address. */
bool ccurl_has_name(const char *url);

/* Resolves the host without a timeout, and writes its address to `reached`, which has CCURL_ADDRESS_BYTES. If there are
   several, selects the first that accepts a connection, and returns false if none does within `timeout_ms`. Blocking
   and thread-safe. */
bool ccurl_find(const char *url, long timeout_ms, char *reached);

#endif
