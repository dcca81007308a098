// Clients that each store the next message once the last one is acknowledged.
#pragma once

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// Each program has its own of these. `store` ends the process if the message is not stored.
static void *connection(void);
static void store(void *connection, const char *message);

// MESSAGE_BYTES allows for the names that Tandem stores with the content.
enum { CONTENT_BYTES = 100, MESSAGE_BYTES = 150 };

struct client {
    pthread_t thread;
    double *times;
    size_t count, room;
};

static double seconds;
static char *message;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void die(const char *reason) {
    fprintf(stderr, "%s\n", reason);
    exit(1);
}

static void *run_client(void *argument) {
    struct client *client = argument;
    void *to = connection();
    const double end = now() + seconds;
    for (double start = now(); start < end; start = now()) {
        store(to, message);
        if (client->count == client->room) {
            client->room = client->room ? 2 * client->room : 1024;
            client->times = realloc(client->times, client->room * sizeof(double));
            if (!client->times) die("out of memory");
        }
        client->times[client->count++] = now() - start;
    }
    return NULL;
}

static int compare(const void *one, const void *other) {
    const double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

// Prints messages a second, and the median and the 99th percentile of their times in milliseconds.
static void run_clients(int count) {
    struct client *clients = calloc(count, sizeof(struct client));
    size_t total = 0;
    for (int i = 0; i < count; i++) pthread_create(&clients[i].thread, NULL, run_client, &clients[i]);
    for (int i = 0; i < count; i++) {
        pthread_join(clients[i].thread, NULL);
        total += clients[i].count;
    }
    if (!total) die("nothing was stored");
    double *times = malloc(total * sizeof(double));
    if (!times) die("out of memory");
    size_t place = 0;
    for (int i = 0; i < count; i++) {
        memcpy(times + place, clients[i].times, clients[i].count * sizeof(double));
        place += clients[i].count;
    }
    qsort(times, total, sizeof(double), compare);
    printf("%.0f %.3f %.3f\n", total / seconds, times[total / 2] * 1e3, times[total * 99 / 100] * 1e3);
}

// The message is the variable BENCHMARK_CONTENT, or filler of `size` bytes if that is empty.
static void fill_message(size_t size) {
    message = getenv("BENCHMARK_CONTENT");
    if (message && *message) return;
    message = calloc(size + 1, 1);
    if (!message) die("out of memory");
    memset(message, 'x', size);
}
