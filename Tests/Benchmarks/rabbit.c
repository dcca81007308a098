// rabbit PORT CLIENTS SECONDS: publishes to a quorum queue on loopback, and waits for each confirmation.
// rabbit PORT WORKERS BATCH JOBS: fills the queue, then times how fast workers with a prefetch of BATCH drain it.
// AMQP does not confirm an ack, so a worker never waits for one.
#include <amqp.h>
#include <amqp_tcp_socket.h>
#include <stdatomic.h>

#include "clients.h"

enum { CHANNEL = 1, WORKERS_MAX = 256, FILL_BATCH = 500 };

struct peer {
    amqp_connection_state_t state;
    uint64_t sent;
};

static int port, batch, jobs;
static atomic_int handled;
static double finished;
static const amqp_bytes_t queue = {4, "jobs"};
static struct timeval timeout = {.tv_sec = 30};

static void *connection(void) {
    struct peer *peer = calloc(1, sizeof *peer);
    if (!peer) die("out of memory");
    const amqp_connection_state_t state = peer->state = amqp_new_connection();
    if (amqp_socket_open(amqp_tcp_socket_new(state), "127.0.0.1", port)) die("RabbitMQ can't be reached");
    amqp_set_rpc_timeout(state, &timeout);
    const amqp_rpc_reply_t login = amqp_login(state, "/", 0, 131072, 0, AMQP_SASL_METHOD_PLAIN, "guest", "guest");
    if (login.reply_type != AMQP_RESPONSE_NORMAL) die("can't log in");
    if (!amqp_channel_open(state, CHANNEL) || !amqp_confirm_select(state, CHANNEL)) die("can't open a channel");
    return peer;
}

static void publish(struct peer *peer, int count) {
    const amqp_basic_properties_t persistent = {._flags = AMQP_BASIC_DELIVERY_MODE_FLAG, .delivery_mode = 2};
    const amqp_bytes_t content = amqp_cstring_bytes(message);
    for (int i = 0; i < count; i++)
        if (amqp_basic_publish(peer->state, CHANNEL, amqp_empty_bytes, queue, 0, 0, &persistent, content))
            die("can't publish");
    peer->sent += count;
    for (uint64_t confirmed = 0; confirmed < peer->sent;) {
        amqp_frame_t frame;
        if (amqp_simple_wait_frame_noblock(peer->state, &frame, &timeout)) die("RabbitMQ did not respond");
        if (frame.payload.method.id != AMQP_BASIC_ACK_METHOD) die("a message was not confirmed");
        confirmed = ((amqp_basic_ack_t *)frame.payload.method.decoded)->delivery_tag;
    }
    amqp_maybe_release_buffers(peer->state);
}

static void store(void *connection, const char *unused) { publish(connection, 1); }

static void *work(void *peer) {
    const amqp_connection_state_t state = ((struct peer *)peer)->state;
    if (!amqp_basic_qos(state, CHANNEL, 0, batch, 0)) die("can't set the prefetch");
    if (!amqp_basic_consume(state, CHANNEL, queue, amqp_empty_bytes, 0, 0, 0, amqp_empty_table)) die("can't consume");
    const double deadline = now() + 300;
    for (int held = 0; handled < jobs;) {
        amqp_envelope_t envelope;
        amqp_maybe_release_buffers(state);
        const amqp_rpc_reply_t reply = amqp_consume_message(state, &envelope, &(struct timeval){.tv_usec = 200000}, 0);
        if (reply.reply_type != AMQP_RESPONSE_NORMAL) {
            if (reply.library_error != AMQP_STATUS_TIMEOUT || now() > deadline) die("no job was delivered");
            continue;
        }
        held = (held + 1) % batch;
        if (held == 0 && amqp_basic_ack(state, CHANNEL, envelope.delivery_tag, 1)) die("can't acknowledge");
        amqp_destroy_envelope(&envelope);
        if (++handled == jobs) finished = now();
    }
    return NULL;
}

static void drain(struct peer *filler, int workers) {
    if (workers > WORKERS_MAX) die("WORKERS must be at most 256");
    while (filler->sent < jobs) publish(filler, FILL_BATCH);
    void *peers[WORKERS_MAX];
    pthread_t threads[WORKERS_MAX];
    for (int i = 0; i < workers; i++) peers[i] = connection();
    const double start = now();
    for (int i = 0; i < workers; i++)
        if (pthread_create(&threads[i], NULL, work, peers[i])) die("can't start a thread");
    for (int i = 0; i < workers; i++) pthread_join(threads[i], NULL);
    printf("%.0f 0 0\n", jobs / (finished - start));
}

int main(int count, char **arguments) {
    if (count != 4 && count != 5) die("usage: rabbit PORT CLIENTS SECONDS, or rabbit PORT WORKERS BATCH JOBS");
    port = atoi(arguments[1]);
    const int clients = atoi(arguments[2]);
    fill_message(CONTENT_BYTES);
    struct peer *owner = connection();
    const amqp_field_value_t quorum = {AMQP_FIELD_KIND_UTF8, {.bytes = amqp_cstring_bytes("quorum")}};
    amqp_table_entry_t type = {amqp_cstring_bytes("x-queue-type"), quorum};
    if (!amqp_queue_declare(owner->state, CHANNEL, queue, 0, 1, 0, 0, (amqp_table_t){1, &type})) die("can't declare");
    if (count == 4) {
        seconds = atof(arguments[3]);
        run_clients(clients);
    } else {
        batch = atoi(arguments[3]);
        jobs = atoi(arguments[4]);
        drain(owner, clients);
    }
    if (!amqp_queue_delete(owner->state, CHANNEL, queue, 0, 0)) die("can't delete the queue");
}
