// writers PROTOCOL PORT WRITERS SECONDS: each writer appends to its own recipient, and waits for each confirmation.
//
// One thread serves all writers over plain sockets, so that the load takes little CPU time from the servers.
//   plain        sends to Tandem without a condition.
//   conditional  sends with ifLast, which is the ID of the writer's previous message.
//   nats         publishes to the subjects m.* of an existing stream, with Nats-Expected-Last-Subject-Sequence.
// A send is repeated after a temporary refusal, and standard error has their number. Any other error ends the program.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

enum { WRITERS_MAX = 256, BUFFER_BYTES = 4096, SENDS_MAX = 1 << 24, TIMEOUT_MILLISECONDS = 20000 };

struct writer {
    int number, socket;
    // The ID of its previous message. The first message has no condition, because the recipient may have a history.
    unsigned long last;
    double start;
    size_t received;
    char input[BUFFER_BYTES];
};

static int is_nats, is_conditional;
static size_t sends, retries;
static double times[SENDS_MAX];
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

static void transmit(const struct writer *writer, const char *text) {
    require(send(writer->socket, text, strlen(text), MSG_NOSIGNAL) == (ssize_t)strlen(text), "can't send");
}

static void dial(struct writer *writer, int port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    writer->socket = socket(AF_INET, SOCK_STREAM, 0);
    require(!connect(writer->socket, (struct sockaddr *)&address, sizeof address), "can't connect");
    setsockopt(writer->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (!is_nats) return;
    char greeting[128];
    sprintf(greeting, "CONNECT {\"verbose\":false,\"headers\":true}\r\nSUB inbox.%d 1\r\n", writer->number);
    transmit(writer, greeting);
}

static void send_next(const struct writer *writer) {
    char body[256], condition[96] = "", request[1024];
    const int number = writer->number, has_condition = is_conditional && writer->last;
    const int size = sprintf(body, "{\"sender\":\"a\",\"recipient\":\"reader%d\",\"content\":\"%s\"}", number, content);
    if (is_nats) {
        if (has_condition) sprintf(condition, "Nats-Expected-Last-Subject-Sequence: %lu\r\n", writer->last);
        const int head = strlen("NATS/1.0\r\n\r\n") + strlen(condition);
        sprintf(request, "HPUB m.%d inbox.%d %d %d\r\nNATS/1.0\r\n%s\r\n%s\r\n", number, number, head, head + size,
                condition, body);
    } else {
        if (has_condition) sprintf(condition, "?ifLast=%lu", writer->last);
        sprintf(request,
                "POST /messages%s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                "Prefer: return=minimal\r\nContent-Length: %d\r\n\r\n%s",
                condition, size, body);
    }
    transmit(writer, request);
}

static void retry(const struct writer *writer) {
    retries++;
    send_next(writer);
}

static void consume(struct writer *writer, const char *end) {
    writer->received -= end - writer->input;
    memmove(writer->input, end, writer->received + 1);
}

static unsigned long number_after(const char *name, const char *text) {
    const char *found = strcasestr(text, name);
    require(found != NULL, text);
    return strtoul(found + strlen(name), NULL, 10);
}

// Both parsers return whether the input has a confirmation, whose ID they record.
static int parse_http(struct writer *writer) {
    const char *body = strstr(writer->input, "\r\n\r\n");
    if (!body) return 0;
    const char *end = body + 4 + number_after("Content-Length:", writer->input);
    if (end > writer->input + writer->received) return 0;
    const int status = atoi(writer->input + strlen("HTTP/1.1 "));
    require(status == 201 || status == 503, writer->input);
    if (status == 201) writer->last = number_after("\"id\":", body);
    else retry(writer);
    consume(writer, end);
    return status == 201;
}

static int parse_nats(struct writer *writer) {
    int is_confirmed = 0;
    for (const char *end; (end = strstr(writer->input, "\r\n")); consume(writer, end + 2)) {
        require(writer->input[0] != '-', writer->input);
        if (!strncmp(writer->input, "PING", 4)) transmit(writer, "PONG\r\n");
        // Only the payload of a reply begins with a brace.
        if (writer->input[0] != '{') continue;
        // NATS occasionally refuses a correct condition with this code. A real mismatch has the code 10071.
        if (strstr(writer->input, "\"err_code\":10164")) {
            retry(writer);
            continue;
        }
        require(!strstr(writer->input, "\"error\""), writer->input);
        writer->last = number_after("\"seq\":", writer->input);
        is_confirmed = 1;
    }
    return is_confirmed;
}

static int receive(struct writer *writer) {
    const ssize_t size = recv(writer->socket, writer->input + writer->received, BUFFER_BYTES - 1 - writer->received, 0);
    require(size > 0, "the connection has ended, or the response is too long");
    writer->received += size;
    writer->input[writer->received] = 0;
    return is_nats ? parse_nats(writer) : parse_http(writer);
}

// Returns once every writer has its last confirmation, so that no send interferes with the next run.
static void run(int poller, int active, double end) {
    struct epoll_event events[WRITERS_MAX];
    while (active > 0) {
        const int ready = epoll_wait(poller, events, WRITERS_MAX, TIMEOUT_MILLISECONDS);
        require(ready > 0 && now() < end + TIMEOUT_MILLISECONDS / 1e3, "the server did not confirm a send");
        for (int i = 0; i < ready; i++) {
            struct writer *writer = events[i].data.ptr;
            if (!receive(writer)) continue;
            require(sends < SENDS_MAX, "too many sends; choose fewer seconds");
            times[sends++] = now() - writer->start;
            writer->start = now();
            if (writer->start < end) send_next(writer);
            else active--;
        }
    }
}

static int compare(const void *one, const void *other) {
    const double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

// Prints sends per second, and their p50 and p99 in milliseconds.
int main(int count, char **arguments) {
    static struct writer writers[WRITERS_MAX];
    require(count == 5, "usage: writers plain|conditional|nats PORT WRITERS SECONDS");
    is_nats = !strcmp(arguments[1], "nats");
    is_conditional = is_nats || !strcmp(arguments[1], "conditional");
    require(is_conditional || !strcmp(arguments[1], "plain"), "PROTOCOL must be plain, conditional or nats");
    const int active = atoi(arguments[3]), poller = epoll_create1(0);
    require(active > 0 && active <= WRITERS_MAX, "WRITERS must be 1 to 256");
    memset(content, 'x', sizeof content - 1);
    for (int i = 0; i < active; i++) {
        writers[i].number = i;
        dial(&writers[i], atoi(arguments[2]));
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = &writers[i]};
        require(!epoll_ctl(poller, EPOLL_CTL_ADD, writers[i].socket, &event), "can't watch a socket");
    }

    const double start = now();
    for (int i = 0; i < active; i++) {
        writers[i].start = now();
        send_next(&writers[i]);
    }
    run(poller, active, start + atof(arguments[4]));
    const double rate = sends / (now() - start);
    qsort(times, sends, sizeof *times, compare);
    fprintf(stderr, "%zu sends, %zu retries\n", sends, retries);
    printf("%.0f %.3f %.3f\n", rate, times[sends / 2] * 1e3, times[sends * 99 / 100] * 1e3);
}
