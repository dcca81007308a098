// streams PORT PATH CLIENTS SECONDS: opens so many event streams, and prints how many events a second they got
// together, from the first to the last one.
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static const char mark[] = "data:";

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void die(const char *reason) {
    perror(reason);
    exit(1);
}

static void open_stream(int poll, int port, const char *path) {
    char request[512];
    const int length = snprintf(request, sizeof request,
                                "GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n\r\n", path);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int stream = socket(AF_INET, SOCK_STREAM, 0);
    if (stream < 0 || connect(stream, (struct sockaddr *)&address, sizeof address)) die("connect");
    if (write(stream, request, length) != length) die("write");
    fcntl(stream, F_SETFL, O_NONBLOCK);
    struct epoll_event event = {.events = EPOLLIN, .data.fd = stream};
    epoll_ctl(poll, EPOLL_CTL_ADD, stream, &event);
}

// Counts the lines that begin with the mark. `place` is how much of it the current line has; -1: the line has another
// beginning, or is counted.
static long count_events(const char *bytes, ssize_t length, signed char *place) {
    long events = 0;
    for (ssize_t i = 0; i < length; i++) {
        if (bytes[i] == '\n') *place = 0;
        else if (*place >= 0 && bytes[i] == mark[(int)*place]) {
            if (mark[(int)++*place] == 0) events++, *place = -1;
        } else *place = -1;
    }
    return events;
}

int main(int count, char **arguments) {
    if (count != 5) die("usage: streams PORT PATH CLIENTS SECONDS");
    const struct rlimit files = {65536, 65536};
    setrlimit(RLIMIT_NOFILE, &files);
    const int poll = epoll_create1(0);
    for (int i = atoi(arguments[3]); i > 0; i--) open_stream(poll, atoi(arguments[1]), arguments[2]);
    static signed char places[65536];
    static char bytes[1 << 18];
    struct epoll_event ready[1024];
    long events = 0;
    double first = 0, last = 0;
    for (const double end = now() + atof(arguments[4]); now() < end;) {
        const int streams = epoll_wait(poll, ready, 1024, 100);
        for (int i = 0; i < streams; i++) {
            const int stream = ready[i].data.fd;
            const ssize_t length = read(stream, bytes, sizeof bytes);
            if (length < 0 && errno == EAGAIN) continue;
            if (length <= 0) die("a stream ended");
            const long more = count_events(bytes, length, &places[stream]);
            if (!more) continue;
            events += more;
            last = now();
            if (!first) first = last;
        }
    }
    printf("%.0f 0 0\n", last > first ? events / (last - first) : 0);
}
