// queue PROTOCOL PORT WORKERS BATCH JOBS: times how fast workers on loopback take and acknowledge jobs.
//
// All protocols use plain sockets, so that no side pays for a client library. Every ack is confirmed.
//   tandem          drains the consumer `jobs`, which must exist. An ack also leases the next batch.
//   gateway         the same, but sends the jobs first, one per request.
//   nats            fills a stream first. A worker pulls the next batch once its acks are confirmed.
//   nats-pipelined  the same, but a worker sends its acks and the next pull together.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { BATCH_MAX = 100, WORKERS_MAX = 256, BUFFER_BYTES = 1 << 16 };

struct peer {
    FILE *in, *out;
    int socket;
    char line[1024], body[BUFFER_BYTES], input[BUFFER_BYTES], output[BUFFER_BYTES];
};

static int port, batch, jobs, is_nats, is_pipelined;
static atomic_int pulled, handled, cycles;
static double *times, finished;
static char content[101];

static void require(int condition, const char *reason) {
    if (condition) return;
    fprintf(stderr, "%s\n", reason);
    exit(1);
}

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static struct peer *dial(void) {
    struct peer *peer = calloc(1, sizeof *peer);
    require(peer != NULL, "out of memory");
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    peer->socket = socket(AF_INET, SOCK_STREAM, 0);
    require(!connect(peer->socket, (struct sockaddr *)&address, sizeof address), "can't connect");
    setsockopt(peer->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(peer->socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = 20}, sizeof(struct timeval));
    setvbuf(peer->in = fdopen(peer->socket, "r"), peer->input, _IOFBF, BUFFER_BYTES);
    setvbuf(peer->out = fdopen(peer->socket, "w"), peer->output, _IOFBF, BUFFER_BYTES);
    if (is_nats) fprintf(peer->out, "CONNECT {\"verbose\":false}\r\nSUB inbox.%d 1\r\n", peer->socket);
    return peer;
}

static char *read_line(struct peer *peer) {
    fflush(peer->out);
    require(fgets(peer->line, sizeof peer->line, peer->in) != NULL, "the server did not respond");
    return peer->line;
}

static char *read_body(struct peer *peer, size_t size) {
    require(size < BUFFER_BYTES && fread(peer->body, 1, size, peer->in) == size, "incomplete response");
    peer->body[size] = 0;
    return peer->body;
}

static char *http(struct peer *peer, const char *request, const char *body, int may_be_busy) {
    fprintf(peer->out, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n", request);
    if (!strcmp(request, "POST /messages")) fputs("Prefer: return=minimal\r\n", peer->out);
    fprintf(peer->out, "Content-Length: %zu\r\n\r\n%s", strlen(body), body);
    const int status = atoi(read_line(peer) + strlen("HTTP/1.1 "));
    size_t size = 0;
    while (strcmp(read_line(peer), "\r\n"))
        if (!strncasecmp(peer->line, "Content-Length:", 15)) size = atol(peer->line + 15);
    require(status / 100 == 2 || (may_be_busy && status == 503), read_body(peer, size));
    return peer->body;
}

// Records that a worker has handled `count` jobs since `start`. Returns the current time.
static double record(int count, double start) {
    const double end = now();
    const int before = atomic_fetch_add(&handled, count);
    if (before >= jobs) return end;
    times[cycles++] = end - start;
    if (before + count >= jobs) finished = end;
    return end;
}

static void *tandem_work(void *peer) {
    char body[BUFFER_BYTES];
    const char *reply = "";
    for (double start = now(); handled < jobs;) {
        int count = 0;
        char *end = stpcpy(body, "{\"leases\":[");
        for (const char *lease = reply; (lease = strstr(lease, "\"lease\":")); count++) {
            lease += strlen("\"lease\":");
            end += sprintf(end, "%.*s,", (int)strcspn(lease, ",}"), lease);
        }
        if (count == 0) {
            require(now() - start < 60, "the queue is empty too early");
            sprintf(body, "{\"max\":%d}", batch);
            // The first leases may get 503 while the primary looks for the groups of a large backlog.
            reply = http(peer, "POST /consumers/jobs/lease?wait=1s", body, 1);
            continue;
        }
        sprintf(end - 1, "],\"next\":{\"max\":%d}}", batch);
        reply = http(peer, "POST /consumers/jobs/ack", body, 0);
        start = record(count, start);
    }
    return NULL;
}

static void *gateway_fill(void *peer) {
    static atomic_int sent;
    char body[256];
    sprintf(body, "{\"sender\":\"a\",\"recipient\":\"jobs\",\"content\":\"%s\"}", content);
    while (atomic_fetch_add(&sent, 1) < jobs) http(peer, "POST /messages", body, 0);
    return NULL;
}

static void run_threads(int count, void *(*work)(void *)) {
    pthread_t threads[WORKERS_MAX];
    for (int i = 0; i < count; i++) require(!pthread_create(&threads[i], NULL, work, dial()), "can't start a thread");
    for (int i = 0; i < count; i++) pthread_join(threads[i], NULL);
}

static void publish(struct peer *peer, const char *subject, const char *body) {
    fprintf(peer->out, "PUB %s inbox.%d %zu\r\n%s\r\n", subject, peer->socket, strlen(body), body);
}

static char *receive_any(struct peer *peer) {
    while (strncmp(read_line(peer), "MSG ", 4)) {
        require(peer->line[0] != '-', peer->line);
        if (!strncmp(peer->line, "PING", 4)) fputs("PONG\r\n", peer->out);
    }
    read_body(peer, atol(strrchr(peer->line, ' ')) + 2);
    return peer->body;
}

static char *receive(struct peer *peer) {
    require(!strstr(receive_any(peer), "\"error\""), peer->body);
    return peer->body;
}

static void nats_fill(struct peer *peer) {
    // A new cluster can place a stream only once its servers have reported their free space.
    for (const double deadline = now() + 30;; nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL)) {
        publish(peer, "$JS.API.STREAM.CREATE.jobs", "{\"name\":\"jobs\",\"num_replicas\":3,\"storage\":\"file\"}");
        if (!strstr(receive_any(peer), "\"error\"")) break;
        require(now() < deadline, peer->body);
    }
    for (int sent = 0; sent < jobs; sent += BATCH_MAX) {
        for (int i = 0; i < BATCH_MAX; i++) publish(peer, "jobs", content);
        for (int i = 0; i < BATCH_MAX; i++) receive(peer);
    }
    publish(peer, "$JS.API.CONSUMER.DURABLE.CREATE.jobs.jobs",
            "{\"stream_name\":\"jobs\",\"config\":{\"durable_name\":\"jobs\",\"ack_policy\":\"explicit\","
            "\"max_ack_pending\":100000,\"num_replicas\":3}}");
    // Workers connect to the leader, as they do for Tandem. The servers n1 to n3 have consecutive ports.
    const char *leader = strstr(receive(peer), "\"leader\":\"n");
    require(leader != NULL, peer->body);
    port += atoi(leader + strlen("\"leader\":\"n")) - 1;
}

static void *nats_work(void *argument) {
    struct peer *peer = argument;
    char count[16], replies[BATCH_MAX][128];
    sprintf(count, "%d", batch);
    int held = 0;
    double start = now();
    for (;;) {
        const int acks = held;
        for (int i = 0; i < acks; i++) publish(peer, replies[i], "+ACK");
        const int pulls = (is_pipelined || acks == 0) && atomic_fetch_add(&pulled, batch) < jobs;
        if (pulls) publish(peer, "$JS.API.CONSUMER.MSG.NEXT.jobs.jobs", count);
        if (acks == 0 && !pulls) return NULL;
        held = 0;
        for (int expected = acks + pulls * batch; expected > 0; expected--) {
            receive(peer);
            // A job has a reply subject, and a confirmation has none.
            const char *reply = strstr(peer->line, "$JS.ACK.");
            if (!reply) continue;
            require(held < batch, "more jobs than requested");
            snprintf(replies[held++], sizeof replies[0], "%.*s", (int)strcspn(reply, " "), reply);
        }
        require(held == pulls * batch, "fewer jobs than requested");
        if (acks > 0) start = record(acks, start);
    }
}

static int compare(const void *one, const void *other) {
    const double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

// Prints jobs per second, and the p50 and p99 of a batch in milliseconds.
int main(int count, char **arguments) {
    require(count == 6, "usage: queue tandem|gateway|nats|nats-pipelined PORT WORKERS BATCH JOBS");
    is_pipelined = !strcmp(arguments[1], "nats-pipelined");
    is_nats = is_pipelined || !strcmp(arguments[1], "nats");
    port = atoi(arguments[2]);
    batch = atoi(arguments[4]);
    jobs = atoi(arguments[5]);
    const int workers = atoi(arguments[3]);
    require(batch > 0 && batch <= BATCH_MAX && jobs >= batch, "BATCH must be 1 to 100, and at most JOBS");
    require(workers > 0 && workers <= WORKERS_MAX, "WORKERS must be 1 to 256");
    require((times = calloc(jobs, sizeof *times)) != NULL, "out of memory");
    memset(content, 'x', sizeof content - 1);
    if (is_nats) nats_fill(dial());
    if (!strcmp(arguments[1], "gateway")) run_threads(WORKERS_MAX / 2, gateway_fill);

    const double start = now();
    run_threads(workers, is_nats ? nats_work : tandem_work);
    qsort(times, cycles, sizeof *times, compare);
    printf("%.0f %.3f %.3f\n", jobs / (finished - start), times[cycles / 2] * 1e3, times[cycles * 99L / 100] * 1e3);
}
