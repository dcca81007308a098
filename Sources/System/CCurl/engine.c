#define _GNU_SOURCE
#include "internal.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { EVENTS_PER_WAIT = 64 };

/* CURLMOPT_QUICK_EXIT. The program can run with a newer libcurl than its headers. */
static const CURLMoption MULTI_QUICK_EXIT = (CURLMoption)(CURLOPTTYPE_LONG + 21);

/* No timer is set. */
static const int64_t NEVER = INT64_MAX;

struct socket_use {
  long pool;
  /* Identifies the socket, because any thread may reuse its descriptor once libcurl has closed it. 0 until known. */
  ino_t inode;
  bool has_transfer;
};

struct ccurl_engine {
  CURLM *multi;
  int epoll;
  int wake;
  /* Milliseconds of CLOCK_MONOTONIC. */
  int64_t timer_due;
  /* Indexed by descriptor. */
  struct socket_use *sockets;
  int socket_count;
};

static int64_t monotonic_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static ino_t inode_of(int socket) {
  struct stat status;
  return fstat(socket, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

static bool is_idle(const struct ccurl_engine *engine, int socket) {
  if (socket >= engine->socket_count) return false;
  const struct socket_use *use = &engine->sockets[socket];
  return use->pool != 0 && use->inode != 0 && !use->has_transfer;
}

/* Keeps libcurl from reusing an idle connection. libcurl 7.88 takes unread bytes for a sign of life, even if they are
   TLS's notice of the end, so this discards them. */
static void end_idle(struct ccurl_engine *engine, int socket) {
  engine->sockets[socket].pool = 0;
  if (inode_of(socket) != engine->sockets[socket].inode) return;
  shutdown(socket, SHUT_RDWR);
  char unread[4096];
  while (recv(socket, unread, sizeof unread, MSG_DONTWAIT) > 0) continue;
}

/* CURLMOPT_SOCKETFUNCTION: libcurl reports the sockets that it waits for. This interface costs O(1) per event, whereas
   curl_multi_poll and curl_multi_perform poll() every in-flight transfer on each call. */
static int socket_wanted(CURL *easy, curl_socket_t socket, int what, void *engine_pointer, void *known) {
  (void)easy, (void)known;
  struct ccurl_engine *engine = engine_pointer;
  if (socket < engine->socket_count) {
    struct socket_use *use = &engine->sockets[socket];
    use->has_transfer = what != CURL_POLL_REMOVE;
    if (use->has_transfer && use->inode == 0) use->inode = inode_of(socket);
  }
  if (what == CURL_POLL_REMOVE) {
    /* Watch an idle connection for its end. Closing the socket removes it from epoll. */
    struct epoll_event end = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.fd = socket};
    epoll_ctl(engine->epoll, is_idle(engine, socket) ? EPOLL_CTL_MOD : EPOLL_CTL_DEL, socket, &end);
    return 0;
  }
  struct epoll_event event = {.data.fd = socket};
  if (what & CURL_POLL_IN) event.events |= EPOLLIN;
  if (what & CURL_POLL_OUT) event.events |= EPOLLOUT;
  if (epoll_ctl(engine->epoll, EPOLL_CTL_MOD, socket, &event) == 0) return 0;
  return epoll_ctl(engine->epoll, EPOLL_CTL_ADD, socket, &event);
}

/* CURLMOPT_TIMERFUNCTION: one timer, replaced by every call. */
static int timer_wanted(CURLM *multi, long timeout_ms, void *engine_pointer) {
  (void)multi;
  struct ccurl_engine *engine = engine_pointer;
  engine->timer_due = timeout_ms < 0 ? NEVER : timeout_ms == 0 ? 0 : monotonic_ms() + timeout_ms;
  return 0;
}

ccurl_engine *ccurl_engine_new(int wake, long idle_connections_max) {
  struct ccurl_engine *engine = calloc(1, sizeof *engine);
  if (!engine) return NULL;
  engine->wake = wake;
  engine->timer_due = NEVER;
  engine->multi = curl_multi_init();
  engine->epoll = epoll_create1(EPOLL_CLOEXEC);
  /* Edge-triggered: every write is an event, so the counter never needs to be read. */
  struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.fd = wake};
  if (!engine->multi || engine->epoll < 0 || epoll_ctl(engine->epoll, EPOLL_CTL_ADD, wake, &event) != 0) {
    int error = errno;
    ccurl_engine_free(engine);
    errno = error;
    return NULL;
  }
  curl_multi_setopt(engine->multi, CURLMOPT_SOCKETFUNCTION, socket_wanted);
  curl_multi_setopt(engine->multi, CURLMOPT_SOCKETDATA, engine);
  curl_multi_setopt(engine->multi, CURLMOPT_TIMERFUNCTION, timer_wanted);
  curl_multi_setopt(engine->multi, CURLMOPT_TIMERDATA, engine);
  /* HTTP/1.1 only: never wait to find out whether a connection could be shared. */
  curl_multi_setopt(engine->multi, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
  /* The default shrinks with the number of in-flight transfers, and would close reusable connections. */
  curl_multi_setopt(engine->multi, CURLMOPT_MAXCONNECTS, idle_connections_max);
  /* Since 8.20, the cleanup would otherwise wait for a silent name server. Older versions refuse the option, and use
     CURLOPT_QUICK_EXIT. */
  curl_multi_setopt(engine->multi, MULTI_QUICK_EXIT, 1L);
  return engine;
}

void ccurl_engine_free(ccurl_engine *engine) {
  if (engine->multi) curl_multi_cleanup(engine->multi);
  if (engine->epoll >= 0) close(engine->epoll);
  free(engine->sockets);
  free(engine);
}

bool ccurl_engine_adopt(const struct ccurl_transfer *transfer, curl_socket_t socket) {
  struct ccurl_engine *engine = transfer->engine;
  if (socket >= engine->socket_count) {
    int count = 2 * socket + 1;
    struct socket_use *larger = realloc(engine->sockets, count * sizeof *larger);
    if (!larger) return false;
    engine->sockets = larger;
    while (engine->socket_count < count) larger[engine->socket_count++] = (struct socket_use){0};
  }
  engine->sockets[socket] = (struct socket_use){.pool = transfer->pool};
  return true;
}

/* libcurl can't close the connections to one host, but it never reuses a connection that has ended. */
void ccurl_engine_end_idle(ccurl_engine *engine, long pool) {
  for (int socket = 0; socket < engine->socket_count; socket++) {
    if (is_idle(engine, socket) && engine->sockets[socket].pool == pool) end_idle(engine, socket);
  }
}

bool ccurl_engine_add(ccurl_engine *engine, ccurl_transfer *transfer, long pool) {
  transfer->engine = engine;
  transfer->pool = pool;
  return curl_multi_add_handle(engine->multi, transfer->easy) == CURLM_OK;
}

void ccurl_engine_remove(ccurl_engine *engine, ccurl_transfer *transfer) {
  curl_multi_remove_handle(engine->multi, transfer->easy);
}

void ccurl_engine_run_timers(ccurl_engine *engine) {
  if (engine->timer_due == NEVER || (engine->timer_due > 0 && engine->timer_due > monotonic_ms())) return;
  /* libcurl sets the timer again only if its time changed. */
  engine->timer_due = NEVER;
  int running;
  curl_multi_socket_action(engine->multi, CURL_SOCKET_TIMEOUT, 0, &running);
}

static int wait_ms(const ccurl_engine *engine, int timeout_ms) {
  if (engine->timer_due == NEVER) return timeout_ms;
  int64_t left = engine->timer_due - monotonic_ms();
  if (left <= 0) return 0;
  if (left > INT_MAX) left = INT_MAX;
  return timeout_ms < 0 || left < timeout_ms ? (int)left : timeout_ms;
}

void ccurl_engine_wait(ccurl_engine *engine, int timeout_ms) {
  struct epoll_event events[EVENTS_PER_WAIT];
  int count = epoll_wait(engine->epoll, events, EVENTS_PER_WAIT, wait_ms(engine, timeout_ms));
  for (int place = 0; place < count; place++) {
    int ready = events[place].data.fd;
    if (ready == engine->wake) continue;
    if (events[place].events & EPOLLRDHUP && is_idle(engine, ready)) {
      end_idle(engine, ready);
      continue;
    }
    /* Report errors as readiness, so that libcurl gets the actual error from send or recv. */
    int what = 0;
    if (events[place].events & (EPOLLIN | EPOLLHUP | EPOLLERR)) what |= CURL_CSELECT_IN;
    if (events[place].events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) what |= CURL_CSELECT_OUT;
    int running;
    curl_multi_socket_action(engine->multi, ready, what, &running);
  }
  ccurl_engine_run_timers(engine);
}

void *ccurl_engine_next_finished(ccurl_engine *engine, ccurl_result *result) {
  int left;
  const CURLMsg *message;
  while ((message = curl_multi_info_read(engine->multi, &left))) {
    if (message->msg != CURLMSG_DONE) continue;
    CURL *easy = message->easy_handle;
    CURLcode code = message->data.result;
    struct ccurl_transfer *transfer = NULL;
    curl_easy_getinfo(easy, CURLINFO_PRIVATE, &transfer);
    ccurl_transfer_result(transfer, code, result);
    curl_multi_remove_handle(engine->multi, easy);
    return transfer->owner;
  }
  return NULL;
}

int ccurl_wake_open(void) { return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); }

void ccurl_wake(int wake) { eventfd_write(wake, 1); }

void ccurl_wake_close(int wake) { close(wake); }
