// nats URL CLIENTS SECONDS: publishes to a JetStream stream with three replicas, and waits for each acknowledgement.
// With CLIENTS 0, one client publishes without waiting, at most 1000 messages ahead.
// nats URL CLIENTS SECONDS PARTITIONS: publishes for 10000 recipients to the streams that a gateway has created.
// nats URL CLIENTS SECONDS PARTITIONS BATCH: publishes atomic batches there, and counts batches.
#include <nats/nats.h>

#include "clients.h"

static char *url;
static int partitions, batch;

static jsCtx *context(jsOptions *options) {
    natsConnection *connection = NULL;
    jsCtx *context = NULL;
    if (natsConnection_ConnectTo(&connection, url) != NATS_OK) die("NATS can't be reached");
    if (natsConnection_JetStream(&context, connection, options) != NATS_OK) die("NATS has no JetStream");
    return context;
}

static void *connection(void) {
    if (!batch) return context(NULL);
    natsConnection *connection = NULL;
    if (natsConnection_ConnectTo(&connection, url) != NATS_OK) die("NATS can't be reached");
    return connection;
}

// Only the last message of a batch waits for a reply.
static void store_batch(natsConnection *connection, const char *subject, const char *message, unsigned long number) {
    char id[24], position[12];
    snprintf(id, sizeof id, "%lu", number);
    for (int index = 1; index <= batch; index++) {
        natsMsg *part = NULL, *reply = NULL;
        snprintf(position, sizeof position, "%d", index);
        if (natsMsg_Create(&part, subject, NULL, message, strlen(message)) != NATS_OK) die("out of memory");
        natsMsgHeader_Set(part, "Nats-Batch-Id", id);
        natsMsgHeader_Set(part, "Nats-Batch-Sequence", position);
        if (index == batch) natsMsgHeader_Set(part, "Nats-Batch-Commit", "1");
        const natsStatus status = index < batch ? natsConnection_PublishMsg(connection, part)
                                                : natsConnection_RequestMsg(&reply, connection, part, 10000);
        if (status != NATS_OK) die(natsStatus_GetText(status));
        if (reply && !strstr(natsMsg_GetData(reply), "\"count\"")) die(natsMsg_GetData(reply));
        natsMsg_Destroy(part);
        natsMsg_Destroy(reply);
    }
}

static void store(void *connection, const char *message) {
    static _Atomic unsigned long count;
    const unsigned long number = count++;
    char subject[32] = "m.bob";
    if (partitions) {
        const int recipient = number * 7919 % 10000;
        snprintf(subject, sizeof subject, "tandem.%d.user%d", recipient % partitions, recipient);
    }
    if (batch) return store_batch(connection, subject, message, number);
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
    jsStreamInfo *info = NULL;
    for (const double deadline = now() + 30; !info || !info->Cluster || !info->Cluster->Leader; nats_Sleep(100)) {
        const natsStatus status = js_GetStreamInfo(&info, to, stream.Name, NULL, NULL);
        if (now() > deadline) die(status == NATS_OK ? "the stream has no leader" : natsStatus_GetText(status));
    }
    // Clients connect to the leader, as they do for Tandem. The port of the server nN ends in N.
    url[strlen(url) - 1] = info->Cluster->Leader[1];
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
    if (count < 4 || count > 6) die("usage: nats URL CLIENTS SECONDS [PARTITIONS [BATCH]]");
    url = arguments[1];
    seconds = atof(arguments[3]);
    fill_message(MESSAGE_BYTES);
    if (count == 6) batch = atoi(arguments[5]);
    if (count >= 5) partitions = atoi(arguments[4]);
    else make_stream();
    const int clients = atoi(arguments[2]);
    if (clients) run_clients(clients);
    else publish_ahead();
}
