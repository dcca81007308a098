// relay DIRECTORY PORT TARGET: forwards a loopback port to another one, with the delays of DIRECTORY/link.
//
// This is the relay of Tests/Tools/slow-link as a process of its own, because LD_PRELOAD can't slow a Go program.
#include "../Tools/slow-link.c"

#include <err.h>
#include <netinet/tcp.h>

static int target;

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static int new_socket(void) {
    const int result = socket(AF_INET, SOCK_STREAM, 0);
    if (result < 0) err(1, "can't create a socket");
    setsockopt(result, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(result, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    return result;
}

static void *forward(void *accepted) {
    const struct sockaddr_in address = loopback(target);
    struct connection connection = {.node = (long)accepted, .server = new_socket(), .address_length = sizeof address};
    memcpy(&connection.address, &address, sizeof address);
    if (!read_settings(target, &connection.initial)) errx(1, "%s has no link", directory);
    // The TCP handshake takes a round trip.
    usleep(1000 * connection.initial.round_trip);
    if (reach_server(&connection) == 0) relay(&connection);
    close(connection.node);
    close(connection.server);
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 4) errx(1, "usage: relay DIRECTORY PORT TARGET");
    snprintf(directory, sizeof directory, "%s", arguments[1]);
    target = atoi(arguments[3]);
    const struct sockaddr_in address = loopback(atoi(arguments[2]));
    const int listener = new_socket();
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 128)) err(1, "can't listen");
    for (;;) {
        pthread_t thread;
        const long accepted = accept(listener, NULL, NULL);
        if (accepted < 0 || pthread_create(&thread, NULL, forward, (void *)accepted)) err(1, "can't accept");
        pthread_detach(thread);
    }
}
