/* A library for LD_PRELOAD that slows the TCP connections that `tandem serve` opens. See the script slow-link.

   `connect` replaces the node's socket with one end of a socket pair. A thread relays between the other end and the
   real socket, so TLS, addresses and network namespaces work unchanged. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { CHUNK_BYTES = 64 << 10, WINDOW_BYTES = 4 << 20, STACK_BYTES = 256 << 10, DESCRIPTORS_MAX = 1 << 20 };

/* All times are in milliseconds. */
struct settings {
  double round_trip, jitter, bytes_per_second;
  long generation, packet_bytes_max;
};

/* A chunk without bytes is the end of the stream. */
struct chunk {
  STAILQ_ENTRY(chunk) next;
  double arrival;
  size_t length, written;
  char bytes[];
};

struct direction {
  int source, destination;
  STAILQ_HEAD(, chunk) chunks;
  size_t queued;
  /* When the bandwidth limit allows the next read. */
  double next_read;
  bool has_read_end, has_ended;
  /* Nothing arrives after a packet that was too large, because TCP delivers in order. */
  bool is_blocked;
};

struct connection {
  int node, server, port;
  struct sockaddr_in6 address;
  socklen_t address_length;
  struct settings initial;
};

static char directory[PATH_MAX / 2];
/* A socket pair is not writable while it holds these bytes, so the node waits as it does for a TCP handshake. */
static char plug[CHUNK_BYTES];
/* When each direction of the link to a port is idle again. Its connections share the bandwidth. */
static double busy_until[1 << 16][2];
static pthread_mutex_t busy_lock = PTHREAD_MUTEX_INITIALIZER;
/* The address that each replaced socket was to reach, by descriptor. */
static struct sockaddr_in6 servers[DESCRIPTORS_MAX];

__attribute__((constructor)) static void find_directory(int count, char **arguments) {
  const char *value = getenv("SLOW_LINK");
  bool is_node = count > 1 && strcmp(arguments[1], "serve") == 0;
  if (value != NULL && is_node) snprintf(directory, sizeof directory, "%s", value);
}

/* Uses the system call, because some tests replace the C library's clocks. */
static double now(void) {
  struct timespec time;
  syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1e3 + time.tv_nsec / 1e6;
}

static bool read_settings(int port, struct settings *settings) {
  char own[PATH_MAX], common[PATH_MAX], text[128] = {0};
  snprintf(own, sizeof own, "%s/link-%d", directory, port);
  snprintf(common, sizeof common, "%s/link", directory);
  *settings = (struct settings){0};
  if (readlink(own, text, sizeof text - 1) < 0 && readlink(common, text, sizeof text - 1) < 0) return false;
  return sscanf(text, "%lf,%lf,%lf,%ld,%ld", &settings->round_trip, &settings->jitter, &settings->bytes_per_second,
                &settings->generation, &settings->packet_bytes_max) > 0;
}

static double one_way(const struct settings *settings) {
  return (settings->round_trip + settings->jitter * random() / RAND_MAX) / 2;
}

/* TCP splits the bytes of one read into segments of the size that the connection has negotiated. */
static bool has_oversized_packet(const struct direction *direction, ssize_t length, long limit) {
  if (limit == 0 || length <= limit) return false;
  int segment_bytes = INT_MAX;
  /* Only one end is a TCP socket, and the other call fails. */
  getsockopt(direction->source, IPPROTO_TCP, TCP_MAXSEG, &segment_bytes, &(socklen_t){sizeof segment_bytes});
  getsockopt(direction->destination, IPPROTO_TCP, TCP_MAXSEG, &segment_bytes, &(socklen_t){sizeof segment_bytes});
  return segment_bytes > limit;
}

static void take(struct direction *direction, const struct settings *settings, double *link_busy_until) {
  char bytes[CHUNK_BYTES];
  bool is_limited = settings->bytes_per_second > 0;
  /* Small chunks let the connections of a limited link take turns, as packets do. */
  ssize_t length = recv(direction->source, bytes, is_limited ? 4096 : sizeof bytes, MSG_DONTWAIT);
  if (length < 0 && errno == EAGAIN) return;
  direction->has_read_end = length <= 0;
  if (length < 0) length = 0;
  if (has_oversized_packet(direction, length, settings->packet_bytes_max)) direction->is_blocked = true;
  if (direction->is_blocked && length > 0) return;
  double sent = now();
  if (is_limited) {
    pthread_mutex_lock(&busy_lock);
    direction->next_read = *link_busy_until > sent ? *link_busy_until : sent;
    sent = *link_busy_until = direction->next_read + 1000 * length / settings->bytes_per_second;
    pthread_mutex_unlock(&busy_lock);
  }
  struct chunk *chunk = malloc(sizeof *chunk + length);
  if (chunk == NULL) abort();
  *chunk = (struct chunk){.arrival = sent + one_way(settings), .length = length};
  memcpy(chunk->bytes, bytes, length);
  STAILQ_INSERT_TAIL(&direction->chunks, chunk, next);
  direction->queued += length;
}

/* Writes the chunks that have arrived. A forgotten connection drops them, and also the end of the stream. */
static void deliver(struct direction *direction, bool is_forgotten) {
  struct chunk *chunk;
  while ((chunk = STAILQ_FIRST(&direction->chunks)) && chunk->arrival <= now()) {
    while (!is_forgotten && chunk->written < chunk->length) {
      ssize_t written = send(direction->destination, chunk->bytes + chunk->written, chunk->length - chunk->written,
                             MSG_DONTWAIT | MSG_NOSIGNAL);
      if (written < 0 && errno == EAGAIN) return;
      if (written < 0) break;
      chunk->written += written;
    }
    direction->has_ended = chunk->length == 0;
    if (direction->has_ended && !is_forgotten) shutdown(direction->destination, SHUT_WR);
    direction->queued -= chunk->length;
    STAILQ_REMOVE_HEAD(&direction->chunks, next);
    free(chunk);
  }
}

/* Waits for a socket or a chunk's arrival. The first two events are those of the directions' sources. */
static void await_work(const struct direction directions[2], struct pollfd events[4]) {
  double time = now(), due = time + 60000;
  for (int side = 0; side < 2; side++) {
    const struct direction *direction = &directions[side];
    const struct chunk *first = STAILQ_FIRST(&direction->chunks);
    bool reads = !direction->has_read_end && direction->queued < WINDOW_BYTES && direction->next_read <= time;
    bool writes = first && first->arrival <= time;
    events[side] = (struct pollfd){reads ? direction->source : -1, POLLIN};
    events[side + 2] = (struct pollfd){writes ? direction->destination : -1, POLLOUT};
    if (first && !writes && first->arrival < due) due = first->arrival;
    if (direction->next_read > time && direction->next_read < due) due = direction->next_read;
  }
  long nanoseconds = (due - time) * 1e6;
  ppoll(events, 4, &(struct timespec){nanoseconds / 1000000000, nanoseconds % 1000000000}, NULL);
}

static void relay(const struct connection *connection) {
  struct direction directions[2] = {{connection->node, connection->server}, {connection->server, connection->node}};
  for (int side = 0; side < 2; side++) STAILQ_INIT(&directions[side].chunks);
  while (!directions[0].has_ended || !directions[1].has_ended) {
    struct pollfd events[4];
    await_work(directions, events);
    struct settings settings;
    read_settings(connection->port, &settings);
    for (int side = 0; side < 2; side++) {
      if (events[side].revents) take(&directions[side], &settings, &busy_until[connection->port][side]);
      deliver(&directions[side], settings.generation != connection->initial.generation);
    }
  }
}

/* Returns 0 or the error number. */
static int reach_server(const struct connection *connection) {
  long result = syscall(SYS_connect, connection->server, &connection->address, connection->address_length);
  if (result != 0 && errno != EINPROGRESS) return errno;
  struct pollfd events[] = {{connection->server, POLLOUT}, {connection->node, POLLRDHUP}};
  while (poll(events, 2, -1) < 0) continue;
  int error = ECONNABORTED;
  if (events[0].revents) getsockopt(connection->server, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
  return error;
}

static void *run(void *pointer) {
  struct connection *connection = pointer;
  pthread_setname_np(pthread_self(), "slow-link");
  usleep(1000 * one_way(&connection->initial));
  int error = reach_server(connection);
  usleep(1000 * one_way(&connection->initial));
  if (error == 0) {
    recv(connection->node, (char[sizeof plug]){0}, sizeof plug, MSG_WAITALL);
    relay(connection);
  } else {
    /* Closing with the plug unread gives the node's socket ECONNRESET. `getsockopt` then reads the real error. */
    send(connection->node, &error, sizeof error, MSG_NOSIGNAL);
  }
  close(connection->node);
  close(connection->server);
  free(connection);
  return NULL;
}

static int socket_option(int socket, int name) {
  int value = -1;
  syscall(SYS_getsockopt, socket, SOL_SOCKET, name, &value, &(socklen_t){sizeof value});
  return value;
}

int getsockopt(int socket, int level, int name, void *value, socklen_t *length) {
  int result = syscall(SYS_getsockopt, socket, level, name, value, length);
  bool is_reset = result == 0 && level == SOL_SOCKET && name == SO_ERROR && *(int *)value == ECONNRESET;
  if (is_reset && directory[0] && socket_option(socket, SO_DOMAIN) == AF_UNIX) recv(socket, value, sizeof(int), 0);
  return result;
}

/* libcurl reuses a connection only if it knows the server's IP address. */
int getpeername(int socket, struct sockaddr *address, socklen_t *length) {
  bool is_replaced = socket_option(socket, SO_DOMAIN) == AF_UNIX && servers[socket].sin6_family != 0;
  if (!is_replaced) return syscall(SYS_getpeername, socket, address, length);
  if (*length > sizeof *servers) *length = sizeof *servers;
  memcpy(address, &servers[socket], *length);
  return 0;
}

/* Returns the error number for `connect`. */
static int start_relay(int socket, struct connection connection) {
  int pair[2];
  connection.server = fcntl(socket, F_DUPFD_CLOEXEC, 0);
  if (connection.server < 0) return errno;
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
    close(connection.server);
    return EMFILE;
  }
  connection.node = pair[1];
  servers[socket] = connection.address;
  dup3(pair[0], socket, O_CLOEXEC);
  close(pair[0]);
  fcntl(socket, F_SETFL, O_NONBLOCK);
  setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &(int){sizeof plug}, sizeof(int));
  struct connection *copy = malloc(sizeof *copy);
  if (copy == NULL || send(socket, plug, sizeof plug, 0) != sizeof plug) abort();
  *copy = connection;
  pthread_t thread;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, STACK_BYTES);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  if (pthread_create(&thread, &attributes, run, copy) != 0) abort();
  return EINPROGRESS;
}

int connect(int socket, const struct sockaddr *address, socklen_t length) {
  bool is_ip = address->sa_family == AF_INET || address->sa_family == AF_INET6;
  if (directory[0] && is_ip && socket_option(socket, SO_TYPE) == SOCK_STREAM && fcntl(socket, F_GETFL) & O_NONBLOCK) {
    /* Both families have the port at the same offset. */
    struct connection connection = {.port = ntohs(((struct sockaddr_in *)address)->sin_port), .address_length = length};
    memcpy(&connection.address, address, length < sizeof *servers ? length : sizeof *servers);
    if (read_settings(connection.port, &connection.initial)) {
      errno = start_relay(socket, connection);
      return -1;
    }
  }
  return syscall(SYS_connect, socket, address, length);
}
