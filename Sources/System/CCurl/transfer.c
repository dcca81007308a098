#define _GNU_SOURCE
#include "internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

/* Limits unsent bytes in the kernel. With a larger buffer, a slow link would look like a stalled one. */
static const int UNSENT_BYTES_MAX = 128 << 10;

/* Connections that are idle for longer are not reused. Tandem's servers close them after 75 s, and a request must not
   race with that. */
static const long IDLE_SECONDS_MAX = 45;

/* A restarted host may have a new address, so DNS results are cached only briefly. */
static const long NAME_SECONDS_MAX = 1;

bool ccurl_is_supported(void) { return curl_version_info(CURLVERSION_NOW)->version_num >= CCURL_VERSION_MIN_NUMBER; }

/* False with libcurl 8.7.x, whose CURLINFO_REQUEST_SIZE can stay 0 although a request was sent. */
static bool counts_sent_bytes;

bool ccurl_initialize(void) {
  counts_sent_bytes = (curl_version_info(CURLVERSION_NOW)->version_num >> 8) != 0x0807;
  return ccurl_is_supported() && curl_global_init(CURL_GLOBAL_ALL) == CURLE_OK;
}

void ccurl_set_common_options(CURL *easy) {
  /* Threads and SIGALRM do not mix. */
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  /* An empty proxy overrides the http_proxy, https_proxy and all_proxy variables. */
  curl_easy_setopt(easy, CURLOPT_PROXY, "");
  curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_DISALLOW_USERNAME_IN_URL, 1L);
  /* A slow name lookup must not block other transfers. With this option, libcurl detaches the resolver's thread after a
     timeout instead of joining it. */
  curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(easy, CURLOPT_DNS_CACHE_TIMEOUT, NAME_SECONDS_MAX);
}

void ccurl_direct(CURL *easy, struct ccurl_direction *direction, const char *address) {
  if (address) {
    bool needs_brackets = address[0] != '[' && strchr(address, ':') != NULL;
    snprintf(direction->text, sizeof direction->text, needs_brackets ? "::[%s]:" : "::%s:", address);
    direction->node = (struct curl_slist){.data = direction->text};
  }
  curl_easy_setopt(easy, CURLOPT_CONNECT_TO, address ? &direction->node : NULL);
}

static size_t head_line_arrived(char *bytes, size_t size, size_t count, void *transfer_pointer) {
  struct ccurl_transfer *transfer = transfer_pointer;
  size_t length = size * count;
  return transfer->callbacks.head_line(transfer->owner, (const uint8_t *)bytes, length) ? length : 0;
}

static size_t body_arrived(char *bytes, size_t size, size_t count, void *transfer_pointer) {
  struct ccurl_transfer *transfer = transfer_pointer;
  size_t length = size * count;
  if (length == 0) return 0;
  switch (transfer->callbacks.body(transfer->owner, (const uint8_t *)bytes, length)) {
    case CCURL_TAKEN:
      return length;
    case CCURL_LATER:
      return CURL_WRITEFUNC_PAUSE;
    default:
      return 0;
  }
}

static size_t body_wanted(char *buffer, size_t size, size_t count, void *transfer_pointer) {
  struct ccurl_transfer *transfer = transfer_pointer;
  return transfer->callbacks.upload(transfer->owner, (uint8_t *)buffer, size * count);
}

static int body_rewound(void *transfer_pointer, curl_off_t offset, int origin) {
  struct ccurl_transfer *transfer = transfer_pointer;
  if (offset != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  transfer->callbacks.rewind(transfer->owner);
  return CURL_SEEKFUNC_OK;
}

static long request_bytes_sent(CURL *easy) {
  long sent = 0;
  curl_easy_getinfo(easy, CURLINFO_REQUEST_SIZE, &sent);
  return sent;
}

/* Without a count, any attempt that had a connection may have reached the server. */
static bool may_have_sent_more(CURL *easy, long bytes) {
  return !counts_sent_bytes || request_bytes_sent(easy) > bytes;
}

/* CURLOPT_PREREQFUNCTION. If a reused connection closes before the response begins, libcurl resends the request on
   another one, whatever its method. The server may have acted on the first copy, so this allows the retry only if the
   request is repeatable or nothing was sent. */
static int request_begins(void *transfer_pointer, char *remote, char *local, int remote_port, int local_port) {
  (void)remote, (void)local, (void)remote_port, (void)local_port;
  struct ccurl_transfer *transfer = transfer_pointer;
  long redirects = 0;
  curl_easy_getinfo(transfer->easy, CURLINFO_REDIRECT_COUNT, &redirects);
  bool repeats = transfer->attempts > redirects && may_have_sent_more(transfer->easy, transfer->sent_before_attempt);
  if (repeats && !transfer->repeatable) {
    transfer->repetition_refused = true;
    return CURL_PREREQFUNC_ABORT;
  }
  if (repeats) transfer->was_resent = true;
  transfer->attempts = redirects + 1;
  transfer->sent_before_attempt = request_bytes_sent(transfer->easy);
  transfer->callbacks.will_send(transfer->owner);
  return CURL_PREREQFUNC_OK;
}

static int socket_made(void *transfer, curl_socket_t socket, curlsocktype purpose) {
  (void)purpose;
  setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &UNSENT_BYTES_MAX, sizeof UNSENT_BYTES_MAX);
  int segment_bytes = ((struct ccurl_transfer *)transfer)->segment_bytes_max;
  if (segment_bytes > 0) setsockopt(socket, IPPROTO_TCP, TCP_MAXSEG, &segment_bytes, sizeof segment_bytes);
  return ccurl_engine_adopt(transfer, socket) ? CURL_SOCKOPT_OK : CURL_SOCKOPT_ERROR;
}

void ccurl_transfer_limit_segments(ccurl_transfer *transfer, int bytes) { transfer->segment_bytes_max = bytes; }

static void set_lasting_options(struct ccurl_transfer *transfer) {
  CURL *easy = transfer->easy;
  ccurl_set_common_options(easy);
  curl_easy_setopt(easy, CURLOPT_PRIVATE, transfer);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer->error);
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
  curl_easy_setopt(easy, CURLOPT_TCP_NODELAY, 1L);
  curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, socket_made);
  curl_easy_setopt(easy, CURLOPT_SOCKOPTDATA, transfer);
  curl_easy_setopt(easy, CURLOPT_MAXAGE_CONN, IDLE_SECONDS_MAX);
  /* Send the path verbatim. */
  curl_easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, head_line_arrived);
  curl_easy_setopt(easy, CURLOPT_HEADERDATA, transfer);
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, body_arrived);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer);
  curl_easy_setopt(easy, CURLOPT_READFUNCTION, body_wanted);
  curl_easy_setopt(easy, CURLOPT_READDATA, transfer);
  curl_easy_setopt(easy, CURLOPT_SEEKFUNCTION, body_rewound);
  curl_easy_setopt(easy, CURLOPT_SEEKDATA, transfer);
  curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, request_begins);
  curl_easy_setopt(easy, CURLOPT_PREREQDATA, transfer);
}

ccurl_transfer *ccurl_transfer_new(void *owner, const ccurl_callbacks *callbacks, const ccurl_tls *tls) {
  struct ccurl_transfer *transfer = calloc(1, sizeof *transfer);
  if (!transfer) return NULL;
  transfer->owner = owner;
  transfer->callbacks = *callbacks;
  transfer->easy = curl_easy_init();
  if (!transfer->easy) {
    free(transfer);
    return NULL;
  }
  set_lasting_options(transfer);
  if (!ccurl_set_tls(transfer->easy, tls)) {
    ccurl_transfer_free(transfer);
    return NULL;
  }
  return transfer;
}

void ccurl_transfer_free(ccurl_transfer *transfer) {
  curl_easy_cleanup(transfer->easy);
  free(transfer->fields);
  free(transfer);
}

/* Builds the header list in one block of memory. libcurl only reads the list, so its nodes need not come from
   curl_slist_append, which makes two allocations per field. */
static bool set_fields(struct ccurl_transfer *transfer, const uint8_t *bytes, size_t length) {
  size_t count = 0;
  for (size_t place = 0; place < length; place++) count += bytes[place] == 0;
  size_t needed = count * sizeof(struct curl_slist) + length;
  if (needed > transfer->fields_capacity) {
    struct curl_slist *larger = realloc(transfer->fields, needed);
    if (!larger) return false;
    transfer->fields = larger;
    transfer->fields_capacity = needed;
  }
  struct curl_slist *nodes = transfer->fields;
  char *text = (char *)(nodes + count);
  if (length > 0) memcpy(text, bytes, length);
  for (size_t place = 0; place < count; place++) {
    nodes[place].data = text;
    nodes[place].next = place + 1 < count ? &nodes[place + 1] : NULL;
    text += strlen(text) + 1;
  }
  curl_easy_setopt(transfer->easy, CURLOPT_HTTPHEADER, count > 0 ? nodes : NULL);
  return true;
}

static CURLcode set_method(CURL *easy, const char *method, bool sends_body) {
  if (strcmp(method, "HEAD") == 0) {
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, NULL);
    return curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
  }
  curl_easy_setopt(easy, sends_body ? CURLOPT_POST : CURLOPT_HTTPGET, 1L);
  bool is_default = strcmp(method, sends_body ? "POST" : "GET") == 0;
  return curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, is_default ? NULL : method);
}

static CURLcode set_body(CURL *easy, const uint8_t *body, size_t length) {
  CURLcode code = curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)length);
  if (code != CURLE_OK) return code;
  if (length == 0) return curl_easy_setopt(easy, CURLOPT_POSTFIELDS, "");
  if (body) return curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, body);
  return curl_easy_setopt(easy, CURLOPT_POSTFIELDS, NULL);
}

bool ccurl_transfer_prepare(ccurl_transfer *transfer, const char *url, const char *address, const char *method,
                            const uint8_t *fields, size_t fields_length, bool sends_body, const uint8_t *body,
                            size_t body_length, long connect_timeout_ms, long redirects_max, bool repeatable,
                            bool alone) {
  CURL *easy = transfer->easy;
  transfer->repeatable = repeatable;
  transfer->repetition_refused = false;
  transfer->was_resent = false;
  transfer->attempts = 0;
  transfer->sent_before_attempt = 0;
  transfer->error[0] = '\0';
  if (curl_easy_setopt(easy, CURLOPT_URL, url) != CURLE_OK) return false;
  if (!set_fields(transfer, fields, fields_length)) return false;
  if (sends_body && set_body(easy, body, body_length) != CURLE_OK) return false;
  if (set_method(easy, method, sends_body) != CURLE_OK) return false;
  ccurl_direct(easy, &transfer->direction, address);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, connect_timeout_ms);
  curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, redirects_max > 0 ? 1L : 0L);
  curl_easy_setopt(easy, CURLOPT_MAXREDIRS, redirects_max);
  curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, alone ? 1L : 0L);
  return true;
}

bool ccurl_transfer_set_proxy(ccurl_transfer *transfer, const char *url) {
  CURL *easy = transfer->easy;
  /* The proxy's 200 for CONNECT must not pass for the server's response. */
  curl_easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  /* An empty list overrides the no_proxy variable. */
  return curl_easy_setopt(easy, CURLOPT_PROXY, url ? url : "") == CURLE_OK &&
         curl_easy_setopt(easy, CURLOPT_NOPROXY, url ? "" : "*") == CURLE_OK;
}

void ccurl_transfer_resume(ccurl_transfer *transfer) { curl_easy_pause(transfer->easy, CURLPAUSE_CONT); }

/* Bytes before the first attempt belong to a proxy's CONNECT. */
static bool has_sent(const struct ccurl_transfer *transfer) {
  return transfer->attempts > 0 && may_have_sent_more(transfer->easy, 0);
}

bool ccurl_transfer_has_sent(ccurl_transfer *transfer) { return has_sent(transfer); }

bool ccurl_transfer_was_resent(ccurl_transfer *transfer) { return transfer->was_resent; }

const char *ccurl_transfer_error(ccurl_transfer *transfer) { return transfer->error; }

static enum ccurl_outcome outcome_of(const struct ccurl_transfer *transfer, CURLcode code) {
  switch (code) {
    case CURLE_OK:
      return CCURL_DONE;
    case CURLE_URL_MALFORMAT:
    case CURLE_LOGIN_DENIED:
      return CCURL_INVALID_URL;
    case CURLE_UNSUPPORTED_PROTOCOL:
      /* libcurl also reports this for a response without a status line. */
      return has_sent(transfer) ? CCURL_NOT_HTTP : CCURL_INVALID_URL;
    case CURLE_WEIRD_SERVER_REPLY:
      return CCURL_NOT_HTTP;
    case CURLE_TOO_MANY_REDIRECTS:
      return CCURL_TOO_MANY_REDIRECTS;
    case CURLE_OPERATION_TIMEDOUT:
      /* The connect timeout is the only one set in libcurl. */
      return CCURL_CONNECT_TIMED_OUT;
    case CURLE_OUT_OF_MEMORY:
      return CCURL_OUT_OF_MEMORY;
    case CURLE_WRITE_ERROR:
      return CCURL_STOPPED_BY_OWNER;
    case CURLE_ABORTED_BY_CALLBACK:
      return transfer->repetition_refused ? CCURL_CONNECTION_LOST : CCURL_STOPPED_BY_OWNER;
    default:
      return has_sent(transfer) && code != CURLE_COULDNT_CONNECT ? CCURL_CONNECTION_LOST : CCURL_COULD_NOT_CONNECT;
  }
}

void ccurl_transfer_result(struct ccurl_transfer *transfer, CURLcode code, ccurl_result *result) {
  long status = 0, system_error = 0;
  curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
  /* Valid only if this connect failed: libcurl does not clear it between requests. */
  if (code == CURLE_COULDNT_CONNECT) curl_easy_getinfo(transfer->easy, CURLINFO_OS_ERRNO, &system_error);
  result->outcome = outcome_of(transfer, code);
  result->tls_failure = ccurl_tls_failure_of(transfer, code);
  result->status = (int32_t)status;
  result->system_error = (int32_t)system_error;
  if (transfer->error[0] == '\0' && code != CURLE_OK) {
    strncpy(transfer->error, curl_easy_strerror(code), sizeof transfer->error - 1);
  }
  if (transfer->repetition_refused) {
    strcpy(transfer->error, "the connection ended before an answer came");
  }
}
