// nats URL CLIENTS SECONDS: publishes to a JetStream stream with three replicas, and waits for each acknowledgement.
// With CLIENTS 0, one client publishes without waiting, at most 1000 messages ahead.
// nats URL CLIENTS SECONDS PARTITIONS: publishes for 10000 recipients to the streams that a gateway has created.
#include <nats/nats.h>

#include "clients.h"

static const char *url;
static int partitions;

static jsCtx *context(jsOptions *options) {
    natsConnection *connection = NULL;
    jsCtx *context = NULL;
    if (natsConnection_ConnectTo(&connection, url) != NATS_OK) die("NATS can't be reached");
    if (natsConnection_JetStream(&context, connection, options) != NATS_OK) die("NATS has no JetStream");
    return context;
}

static void *connection(void) { return context(NULL); }

static void store(void *connection, const char *message) {
    static _Atomic unsigned long count;
    char subject[32] = "m.bob";
    if (partitions) {
        const int recipient = count++ * 7919 % 10000;
        snprintf(subject, sizeof subject, "tandem.%d.user%d", recipient % partitions, recipient);
    }
    const natsStatus status = js_Publish(NULL, connection, subject, message, strlen(message), NULL, NULL);
    if (status != NATS_OK) die(natsStatus_GetText(status));
}

static void make_stream(void) {
    const char *subjects[] = {"m.*"};
    jsStreamConfig stream;
    jsStreamConfig_Init(&stream);
    stream.Name = "messages";
    stream.Subjects = subjects;
    stream.SubjectsLen = 1;
    stream.Replicas = 3;
    stream.Storage = js_FileStorage;
    jsCtx *to = context(NULL);
    // A new cluster can place a stream only once its servers have reported their free space.
    for (const double deadline = now() + 30;; nats_Sleep(100)) {
        const natsStatus status = js_AddStream(NULL, to, &stream, NULL, NULL);
        if (status == NATS_OK) break;
        if (now() > deadline) die(natsStatus_GetText(status));
    }
    // The replicas elect their leader first.
    nats_Sleep(1000);
}

static void publish_ahead(void) {
    jsOptions options;
    jsOptions_Init(&options);
    options.PublishAsync.MaxPending = 1000;
    jsCtx *to = context(&options);
    const double start = now();
    long count = 0;
    while (now() - start < seconds) count += js_PublishAsync(to, "m.bob", message, strlen(message), NULL) == NATS_OK;
    if (js_PublishAsyncComplete(to, NULL) != NATS_OK) die("not everything was acknowledged");
    printf("%.0f 0 0\n", count / (now() - start));
}

int main(int count, char **arguments) {
    if (count != 4 && count != 5) die("usage: nats URL CLIENTS SECONDS [PARTITIONS]");
    url = arguments[1];
    seconds = atof(arguments[3]);
    fill_message();
    if (count == 5) partitions = atoi(arguments[4]);
    else make_stream();
    const int clients = atoi(arguments[2]);
    if (clients) run_clients(clients);
    else publish_ahead();
}
