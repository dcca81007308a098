// redis PORT CLIENTS SECONDS: adds to a stream, and waits each time until the replica has it.
#include <hiredis/hiredis.h>

#include "clients.h"

static int port;

static void *connection(void) {
    redisContext *connection = redisConnect("127.0.0.1", port);
    if (!connection || connection->err) die("Redis can't be reached");
    return connection;
}

static long long answer(redisContext *connection) {
    redisReply *reply = NULL;
    if (redisGetReply(connection, (void **)&reply) != REDIS_OK || reply->type == REDIS_REPLY_ERROR) {
        die("Redis refused a message");
    }
    const long long number = reply->integer;
    freeReplyObject(reply);
    return number;
}

static void store(void *connection, const char *message) {
    redisAppendCommand(connection, "XADD messages * content %s", message);
    redisAppendCommand(connection, "WAIT 1 0");
    answer(connection);
    if (answer(connection) < 1) die("the replica did not get a message");
}

int main(int count, char **arguments) {
    if (count != 4) die("usage: redis PORT CLIENTS SECONDS");
    port = atoi(arguments[1]);
    seconds = atof(arguments[3]);
    fill_message(MESSAGE_BYTES);
    run_clients(atoi(arguments[2]));
}
