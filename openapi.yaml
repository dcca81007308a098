openapi: 3.1.0
info:
  title: Tandem
  version: 0.19.0
  summary: A fault-tolerant messaging service.
  license: { name: Apache License 2.0, identifier: Apache-2.0 }
  description: |
    Send a message and read it back:

    ```
    curl -i http://127.0.0.1:12345/messages -H 'Content-Type: application/json' \
         -d '{"sender":"alice","recipient":"bob","content":"hello"}'
    curl -i 'http://127.0.0.1:12345/messages?recipient=bob'
    ```

    **Three routes cover most uses:** `POST /messages`, `GET /messages` and `GET /status`. Any node accepts any request.
    The manual's page "HTTP API" (`docs/reference/http.md`) explains them, and the conventions of all routes.

    **A 201 means that the message is on disk** on the number of nodes in the `Durability` header. A gateway reports
    `Durability: replicated` instead: a majority of the partition's NATS servers has the message. It is on their disks
    only if they run with `sync_interval: always`.

    **Errors** use `application/problem+json` (RFC 9457). `type` links to an explanation on the same node. After a 503,
    nothing was stored. After a 504, the outcome is unknown, so retry with the same `Idempotency-Key`.

    **Schemas have one shape**, so that client generators can use them. Where the server accepts or returns several
    shapes, the description names the others. A later version can add fields, and values to each `x-extensible-enum`.

    **`tandem-gateway`** serves only part of this API; see `docs/reference/gateway-behavior.md`.

servers:
  - url: http://127.0.0.1:12345
    description: The first local node, usually the primary.
  - url: http://127.0.0.1:12346
    description: The second local node, usually the backup.

tags:
  - name: messages
    description: Send, list and stream messages.
  - name: operation
    x-displayName: Status and health
    description: Status, health checks and metrics.
  - name: consumers
    x-displayName: Consumers (queues)
    description: |
      Mailboxes, work queues and webhooks. A consumer's calls need the scope `receive`, or `receive:NAME` if its
      recipient is NAME; other consumers get 404. `work:CONSUMER` is enough to read a consumer without `push`, and for
      `lease`, `nack`, `release`, `extend` and an `ack` without `through`. Bodies are JSON, also with the default type of `curl -d`.
  - name: hooks
    description: Incoming webhooks with verified signatures.
  - name: administration
    description: Manage members, leadership and retention. Nodes forward changes to the primary, except `/promote`.
  - name: documents
    description: The version, this specification and explanations of errors.
  - name: internal
    description: |
      RPCs between the nodes of one cluster. The bodies are not a public interface and can change between versions. Each
      identifies its cluster, sender and receiver; a node returns 409 if it does not recognize them.

paths:
  /:
    get:
      operationId: getHome
      tags: [documents]
      summary: Show a summary of the node and an example command.
      description: |
        Returns the web console to browsers, and plain text to other clients.

        ```
        curl -s http://127.0.0.1:12345/
        ```
      responses:
        '200':
          description: The home page.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Content-Security-Policy: { $ref: '#/components/headers/Content-Security-Policy' }
            Vary: { $ref: '#/components/headers/Vary' }
          content:
            text/html:
              schema: { type: string }
            text/plain:
              schema: { type: string }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }

  /messages:
    post:
      operationId: sendMessage
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Send a message or a batch.
      description: |
        Scope: `append:SENDER` for each message. `work:SENDER` is enough for a job's result, whatever the claim `to`
        says: a message to `SENDER.results.ID` whose content is a JSON object with only the member `value`. It must have
        `expires`, and no `deliver`, `attributes`, `group` or `priority`.

        Returns 201 once the message is on disk on a majority of the voters, and on at least `copies` and `--min-copies`
        of them. A pair with a witness writes to both voters. If one is unavailable for longer than `--degrade-after`,
        the other continues alone, and `Durability` reports `copies=1`. Add `copies=2` to get 503 instead.
        A gateway returns 201 once a majority of the partition's NATS servers has the message, even if only in memory.

        ```
        curl -i http://127.0.0.1:12345/messages -H 'Content-Type: application/json' \
             -d '{"sender":"alice","recipient":"bob","content":"hello"}'
        curl -i 'http://127.0.0.1:12345/messages?sender=alice&recipient=bob' -H 'Content-Type: text/plain' \
             --data-binary @notes.txt
        ```
        A batch (an array, or NDJSON) is stored atomically and gets consecutive IDs. Its response is an array. A
        generated client sends it with `sendBatch`.

        **With `sender` and `recipient` in the URL**, any UTF-8 text is the content, byte for byte, whatever its media
        type. Two types are special: with `application/x-ndjson`, each non-blank line is the content of one message, and
        `text/plain` loses a leading byte order mark. A `charset` of UTF-16 or UTF-32 gets 415. Encode binary data as base64.

        **Without them**, the body can also be an HTML form (`application/x-www-form-urlencoded` or
        `multipart/form-data`) with the fields of `Draft`. A JSON body may have the default type of `curl -d` or `fetch`.

        Any body can be sent with `Content-Encoding: gzip`. The size limit also applies after decompression.

        **With an `Idempotency-Key`**, a retry returns the original result with `Idempotency-Replayed: true`, even after
        a failover or a restart. A different request with the same key fails with 422. The cluster remembers the last
        1,000,000 keys; a restarted node remembers those in the last GiB of its log. One key covers all messages of a
        request. Keys are scoped to the token's subject. Without tokens, all senders share one set: use UUIDs.

        **With a `key` in each message**, the header is ignored, and the new messages are stored atomically and in
        order. A repeated one keeps its first ID, so the IDs of the response need not ascend. A key that was used for
        another message fails the whole batch with 422 and its `position`. Once such batches have stored 500,000 keys in
        ten minutes, one with over 100 new messages gets 429. From 750,000 keys, so does one with any new message.
      parameters:
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/textSender'
        - $ref: '#/components/parameters/textRecipient'
        - $ref: '#/components/parameters/textExpires'
        - $ref: '#/components/parameters/textDeliver'
        - $ref: '#/components/parameters/textAttribute'
        - $ref: '#/components/parameters/textGroup'
        - $ref: '#/components/parameters/textPriority'
        - $ref: '#/components/parameters/textHeader'
        - $ref: '#/components/parameters/access_token'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/ifLast'
      requestBody:
        required: true
        description: |
          The size limit is six times `--max-message` (default 1 MiB) plus 16 KiB, which fits the largest message with
          every byte escaped. A batch has at most `--max-batch` messages (default 1,000).
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Draft' }
            example: { sender: alice, recipient: bob, content: hello }
          application/x-ndjson:
            schema:
              type: array
              description: One message per line.
              minItems: 1
              maxItems: 10000
              items: { $ref: '#/components/schemas/Draft' }
            example:
              - { sender: alice, recipient: bob, content: hello }
              - { sender: alice, recipient: bob, content: "are you there?" }
          text/plain:
            schema: { type: string, description: The message content. }
            example: hello
      responses:
        '201':
          description: The message or batch is stored.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Receipt' }
              examples:
                whole:
                  value:
                    id: 1042
                    sender: alice
                    recipient: bob
                    content: hello
                    timestamp: '2026-11-23T18:36:54.120Z'
                    hlc: 019ab1f3c2580000
                minimal:
                  summary: 'With Prefer: return=minimal'
                  value: { id: 1042 }
        '202':
          description: The message or batch has `deliver`, and is stored until it is due.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Receipt' }
              example: { scheduled: 20, due: '2027-01-01T17:43:09.715Z' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/LastDiffers' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    get:
      operationId: receiveMessages
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: List, wait for or stream messages.
      description: |
        Scope: `read`, `read:NAME` with `recipient=NAME`, `sent:NAME` with `sender=NAME`, or both with
        `participant=NAME`. A participant together with recipients needs the scopes of each.

        ```
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&after=1042&limit=10'
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&order=desc&limit=10'
        curl -i 'http://127.0.0.1:12345/messages?contains=40417&order=desc'
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&after=1042&wait=20s'
        curl -N 'http://127.0.0.1:12345/messages?recipient=bob&follow=true'
        curl -N 'http://127.0.0.1:12345/messages?recipient=bob&after=latest' -H 'Accept: text/event-stream'
        ```
        Messages are sorted by ID. `next` links to the next page with the same parameters. In ascending order, you can
        poll it for new messages even if `more` is false. A request scans at most 100,000 entries, or for about a
        second with `contains`, so a page can be short or empty although `more` is true. A request with a body other
        than `{}` or `null` gets 400, because it was probably meant to be a POST.

        **Streams** (`Accept: text/event-stream` for SSE, or `follow=true` for NDJSON) deliver the stored messages, then
        each new one as it is committed. They accept the filters, a starting position (`after`, `since` or
        `lastEventId`) and, for NDJSON, `positions`. Each SSE `message` event has a message as its data and an opaque
        `id`. To resume on any node without loss or duplicates, send that ID in `Last-Event-ID`, as browsers do
        automatically. A stream omits the messages that were deleted before the request, unless you set
        `consistency=stale`. Without a primary, an SSE stream is empty, so that browsers reconnect, and NDJSON gets 503.

        A `gap` event, or the line `{"gap":{"through":1042}}`, means that messages up to that ID were deleted, and that
        you may have missed some. An idle stream sends a keep-alive every 15 s: an SSE comment or an empty line. A node
        closes its streams when it shuts down or has not heard from a primary for 3 s; reconnect to another node. A HEAD
        request for a stream returns the headers and closes the connection. An SSE stream begins with a comment line of
        512 bytes.
      parameters:
        - $ref: '#/components/parameters/recipient'
        - $ref: '#/components/parameters/recipientPrefix'
        - $ref: '#/components/parameters/attribute'
        - $ref: '#/components/parameters/sender'
        - $ref: '#/components/parameters/participant'
        - $ref: '#/components/parameters/consumer'
        - $ref: '#/components/parameters/via'
        - $ref: '#/components/parameters/after'
        - $ref: '#/components/parameters/since'
        - $ref: '#/components/parameters/until'
        - $ref: '#/components/parameters/before'
        - $ref: '#/components/parameters/order'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/min_id'
        - $ref: '#/components/parameters/skip_gaps'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/follow'
        - $ref: '#/components/parameters/positions'
        - $ref: '#/components/parameters/lastEventId'
        - $ref: '#/components/parameters/content'
        - $ref: '#/components/parameters/preview'
        - $ref: '#/components/parameters/access_token'
        - $ref: '#/components/parameters/Last-Event-ID'
        - $ref: '#/components/parameters/preferKeepAlive'
        - $ref: '#/components/parameters/pretty'
        - $ref: '#/components/parameters/contains'
      responses:
        '200':
          description: A page or a stream of messages.
          headers:
            Link: { $ref: '#/components/headers/Link' }
            Consistency: { $ref: '#/components/headers/Consistency' }
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Vary: { $ref: '#/components/headers/Vary' }
            X-Accel-Buffering: { $ref: '#/components/headers/X-Accel-Buffering' }
            X-Content-Type-Options:
              description: '`nosniff` in an SSE stream, so that clients do not hold back its first bytes.'
              schema: { type: string }
            Last-Event-ID: { $ref: '#/components/headers/Last-Event-ID' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MessageList' }
              example:
                messages:
                  - id: 1043
                    sender: alice
                    recipient: bob
                    content: hello
                    timestamp: '2026-11-23T18:36:54.120Z'
                    hlc: 019ab1f3c2580000
                next: /messages?recipient=bob&after=1043&limit=10
                more: false
            text/event-stream:
              schema: { type: string }
              example: |
                id: 1043
                event: message
                data: {"id":1043,"sender":"alice","recipient":"bob","content":"hello", …}

            application/x-ndjson:
              schema: { type: string, description: One message per line. }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '410': { $ref: '#/components/responses/NoLongerKept' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '422': { $ref: '#/components/responses/ConflictingParameters' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: deleteMatchingMessages
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Delete the messages of a person or a room.
      description: |
        Give either `participant` or `recipient` in the URL; a body gets 400. One request deletes up to 1,000 stored
        messages, including hidden ones, open jobs and their copies in `deadTo`. While `more` is true, send `DELETE` to
        `next`. Cancel the scheduled messages first, with `DELETE /scheduled`. With `eraseWithin`, the next erasure
        removes the bytes. It can take a third of `eraseWithin` until that begins.

        To find every copy whose `dead.recipient` is the name, the requests also read all messages with `dead` or
        `scheduled`. A page can therefore have a `count` of 0 while `more` is true.

        Scope: `send`. Messages outside the token's prefix or `to` claim stay.

        ```
        curl -s -X DELETE 'http://127.0.0.1:12345/messages?participant=user:zelda'
        ```
      parameters:
        - name: participant
          in: query
          description: The messages from and to this name.
          schema: { $ref: '#/components/schemas/Party' }
        - $ref: '#/components/parameters/scheduledRecipient'
        - $ref: '#/components/parameters/afterNumber'
        - $ref: '#/components/parameters/copies'
      responses:
        '200':
          description: The messages are deleted.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Deletion' }
              example: { count: 243, index: 1050, next: '/messages?participant=user%3Azelda&after=1042', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /messages/batch:
    post:
      operationId: sendBatch
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Send a batch.
      description: |
        The same as `POST /messages`, which also accepts batches. This path exists because a generated client supports
        only one type of body for each operation.

        ```
        curl -i http://127.0.0.1:12345/messages/batch -H 'Content-Type: application/json' \
             -d '[{"sender":"alice","recipient":"bob","content":"hello"}]'
        ```
      parameters:
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/ifLast'
      requestBody:
        required: true
        description: At most `--max-batch` messages (default 1,000).
        content:
          application/json:
            schema:
              type: array
              items: { $ref: '#/components/schemas/Draft' }
            example: [{ sender: alice, recipient: bob, content: hello }]
      responses:
        '201':
          description: The batch is stored.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema:
                type: array
                items: { $ref: '#/components/schemas/Receipt' }
              example:
                [{ id: 19, sender: alice, recipient: bob, content: hello, timestamp: '2027-01-01T16:43:09.671Z',
                  hlc: '01a2d2223fe70000' }]
        '202':
          description: The batch has `deliver`, and is stored until it is due.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema:
                type: array
                items: { $ref: '#/components/schemas/Receipt' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/LastDiffers' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /messages/{id}:
    get:
      operationId: receiveMessage
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Get one message.
      description: |
        Scope: `read:RECIPIENT` or `sent:SENDER`. Other messages get 404, and so do removed ones without the scope `read`.

        A node first confirms that it is up to date, unless you set `consistency=stale`. A witness always routes the
        request to the primary.

        ```
        curl -i http://127.0.0.1:12345/messages/1042
        ```
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/content'
        - $ref: '#/components/parameters/If-None-Match'
        - $ref: '#/components/parameters/pretty'
      responses:
        '200':
          description: The message.
          headers:
            Consistency: { $ref: '#/components/headers/Consistency' }
            ETag: { $ref: '#/components/headers/ETag' }
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/EmbeddedMessage' }
              example:
                id: 1042
                sender: alice
                recipient: bob
                content: hello
                timestamp: '2026-11-23T18:36:54.120Z'
                hlc: 019ab1f3c2580000
        '304': { $ref: '#/components/responses/NotModified' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMessage' }
        '410': { $ref: '#/components/responses/NoLongerKept' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: deleteMessage
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Delete a message.
      description: |
        Scope: `post:SENDER`. Other messages get 404.

        Lists, streams and leases skip a deleted message, and `GET` returns 410. Its bytes stay on disk until retention
        removes them. The request is idempotent. With the number of a scheduled message, it cancels that message, or
        deletes it once it is delivered.

        Its copies in `deadTo` are deleted too. If the node can't search for them, as while it rebuilds its message index,
        the response is 504. Repeat the request then.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/messages/1042
        ```
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/copies'
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMessage' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /conversations:
    get:
      operationId: listConversations
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: List a participant's conversations, each with its latest message and its unread count.
      description: |
        Scope: `read:NAME` and `sent:NAME` for the participant, and `read:NAME` for each `recipient`.

        ```
        curl -i 'http://127.0.0.1:12345/conversations?participant=bob&recipient=general&markerPrefix=seen:bob:'
        ```
        The conversation with the latest message comes first. A conversation is listed only if it has a message that
        matches `attribute`, and is neither deleted, expired nor beyond a retention limit. The node considers the
        newest 1,000 messages in each direction of a conversation, up to 8 MiB.

        A page can be short or empty although `more` is true. A conversation that gets a message while you follow
        `next` moves to the first page. A stream after the first page's `position` has that message.
      parameters:
        - name: participant
          in: query
          required: true
          description: Each name that has exchanged a message with this one is the partner of a direct conversation.
          schema: { $ref: '#/components/schemas/Party' }
        - name: recipient
          in: query
          description: A room. All messages to it form one conversation. Repeat the parameter for each room.
          schema: { type: array, maxItems: 150, items: { $ref: '#/components/schemas/Party' } }
        - $ref: '#/components/parameters/attribute'
        - name: partnerPrefix
          in: query
          description: Only the names that start with this text are partners.
          schema: { $ref: '#/components/schemas/Party' }
        - name: markerPrefix
          in: query
          description: |
            The participant sends the read markers of a conversation to this text, followed by the conversation's name
            without `partnerPrefix`. A marker's content is the last ID that was seen, and the latest marker applies.
            `attribute` does not apply to markers. Without this parameter, all messages from others are unread.
          schema: { $ref: '#/components/schemas/Party' }
        - name: before
          in: query
          description: Return only the conversations whose latest message has a lower ID.
          schema: { type: integer, format: int64, minimum: 1 }
        - name: limit
          in: query
          description: The maximum number of conversations in the response. The default is 30.
          schema: { type: integer, minimum: 1, maximum: 100 }
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/content'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: A page of conversations.
          headers:
            Consistency: { $ref: '#/components/headers/Consistency' }
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConversationList' }
              example:
                { conversations: [{ name: alice, latest: { id: 19, sender: alice, recipient: bob, content: hello,
                  timestamp: '2027-01-01T16:43:09.671Z', hlc: '01a2d2223fe70000' }, seen: 0, unread: 1,
                  unreadIsLowerBound: false }], position: 19,
                  next: '/conversations?participant=bob&recipient=general&markerPrefix=seen%3Abob%3A&before=1',
                  more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '422': { $ref: '#/components/responses/ConflictingParameters' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /recipients:
    get:
      operationId: listRecipients
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: List the recipients with a prefix, each with its latest message.
      description: |
        Scope: `read-prefix:PREFIX`, or `read` without a prefix. A confined token's list is narrowed to its prefix.

        ```
        curl -i 'http://127.0.0.1:12345/recipients?prefix=bo'
        ```
        The names are in byte order. Each has the message that `GET /messages?recipient=NAME&order=desc&limit=1`
        returns, so its ID is what `ifLast` compares. A recipient without such a message is not listed.

        A request does bounded work, so a page can be short or empty although `more` is true. The response is 503 while
        the node rebuilds its message index, or if the first recipient has too many hidden messages to search them.
        A gateway does not support this operation.
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/afterName'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/content'
        - $ref: '#/components/parameters/preview'
        - $ref: '#/components/parameters/pretty'
      responses:
        '200':
          description: A page of recipients.
          headers:
            Consistency: { $ref: '#/components/headers/Consistency' }
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RecipientList' }
              example:
                { recipients: [{ name: bob, latest: { id: 19, sender: alice, recipient: bob, content: hello,
                  timestamp: '2027-01-01T16:43:09.671Z', hlc: '01a2d2223fe70000' } }], position: 19,
                  next: '/recipients?prefix=bo&after=bob', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /scheduled:
    get:
      operationId: listScheduled
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: List the messages that are not due yet.
      description: |
        A request does bounded work, so with a filter a page may be empty although `more` is true.

        Scope: `read`, or `sent:SENDER` with that `sender`.

        ```
        curl -s http://127.0.0.1:12345/scheduled
        ```
      parameters:
        - $ref: '#/components/parameters/scheduledRecipient'
        - $ref: '#/components/parameters/scheduledSender'
        - $ref: '#/components/parameters/afterNumber'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: A page, sorted by number.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ScheduledList' }
              example:
                { scheduled: [{ scheduled: 20, due: '2027-01-01T17:43:09.715Z', message: { sender: alice,
                  recipient: bob, content: hello } }], next: '/scheduled?after=20', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: cancelMatchingScheduled
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Cancel the scheduled messages for a recipient or from a sender.
      description: |
        Give `recipient`, `sender` or both in the URL; a body gets 400. One request cancels up to 1,000 messages. While
        `more` is true, send `DELETE` to `next`.

        Scope: `post:SENDER` with that `sender`, otherwise `send`. Messages outside the token's `to` claim stay.

        ```
        curl -s -X DELETE 'http://127.0.0.1:12345/scheduled?recipient=bob'
        ```
      parameters:
        - $ref: '#/components/parameters/scheduledRecipient'
        - $ref: '#/components/parameters/scheduledSender'
        - $ref: '#/components/parameters/afterNumber'
        - $ref: '#/components/parameters/copies'
      responses:
        '200':
          description: The messages are cancelled.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Cancellation' }
              example: { count: 1, next: '/scheduled?recipient=bob&after=20', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /scheduled/{id}:
    get:
      operationId: showScheduled
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Get a message that is not due yet.
      description: |
        Scope: `read` or `sent:SENDER`. Other messages get 404, as does one that is already delivered or cancelled.

        ```
        curl -s http://127.0.0.1:12345/scheduled/20
        ```
      parameters:
        - $ref: '#/components/parameters/scheduledNumber'
      responses:
        '200':
          description: The scheduled message.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Scheduled' }
              example:
                { scheduled: 20, due: '2027-01-01T17:43:09.715Z', message: { sender: alice, recipient: bob,
                  content: hello } }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMessage' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: cancelScheduled
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Cancel a scheduled message.
      description: |
        Scope: `post:SENDER`. Other messages get 404, as does one that is already delivered or cancelled.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/scheduled/20
        ```
      parameters:
        - $ref: '#/components/parameters/scheduledNumber'
        - $ref: '#/components/parameters/copies'
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMessage' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }

  /recurring:
    get:
      operationId: listRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: List the recurring messages.
      description: |
        Scope: any. The list has only those that `GET /recurring/NAME` would show.

        ```
        curl -s http://127.0.0.1:12345/recurring
        ```
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/afterName'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/listConsistency'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: A page, sorted by name.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RecurringList' }
              example:
                { recurring: [{ name: report, cron: '30 2 * * MON-FRI', timeZone: UTC, paused: false,
                  message: { sender: cron, recipient: reports, content: daily }, state: active,
                  next: ['2027-01-04T02:30:00.000Z', '2027-01-05T02:30:00.000Z', '2027-01-06T02:30:00.000Z'],
                  last: null }], next: '/recurring?after=report', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /recurring/{name}:
    put:
      operationId: setRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Create or replace a recurring message.
      description: |
        Each planned time stores exactly one message, which has the field `recurring`. Times that are missed during an
        outage become one message. Repeating the request with the same timetable keeps the planned times. A pause
        stays unless `paused` is false. The response of `GET` is a valid body.

        Scope: `send:SENDER` for the new message, and for the one that it replaces. The recurring message stops if the
        token is revoked, but not when it expires.

        ```
        curl -i -X PUT http://127.0.0.1:12345/recurring/report \
          -d '{"cron":"30 2 * * MON-FRI",
               "message":{"sender":"cron","recipient":"reports","content":"daily"}}'
        ```
      parameters:
        - $ref: '#/components/parameters/recurringName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RecurringSettings' }
            example:
              cron: 30 2 * * MON-FRI
              timeZone: Europe/Berlin
              message: { sender: cron, recipient: reports, content: daily }
      responses:
        '200':
          description: The recurring message already existed.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Recurring' }
        '201':
          description: The recurring message was created.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Recurring' }
              example:
                { name: report, cron: '30 2 * * MON-FRI', timeZone: UTC, paused: false, message: { sender: cron,
                  recipient: reports, content: daily }, state: active, next: ['2027-01-04T02:30:00.000Z',
                  '2027-01-05T02:30:00.000Z', '2027-01-06T02:30:00.000Z'], last: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    patch:
      operationId: changeRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Pause, resume or change a recurring message.
      description: |
        Omitted fields stay as they are, and `message` is replaced as a whole. A body with only `paused` keeps the
        `creator`, and has no effect on a revoked recurring message. Any other field makes the token its creator.

        Scope: those for both `PUT` and `GET`. Other tokens get 404.

        ```
        curl -i -X PATCH http://127.0.0.1:12345/recurring/report -d '{"paused":true}'
        ```
      parameters:
        - $ref: '#/components/parameters/recurringName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RecurringPatch' }
            example: { paused: true }
      responses:
        '200':
          description: The recurring message after the change.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Recurring' }
              example:
                { name: report, cron: '30 2 * * MON-FRI', timeZone: UTC, paused: true, message: { sender: cron,
                  recipient: reports, content: daily }, state: paused, next: [], last: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRecurring' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    get:
      operationId: showRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Get a recurring message and its next three times.
      description: |
        Scope: `read`, `sent:SENDER`, or `send:SENDER` for the subject that set it. Other tokens get 404.

        ```
        curl -s http://127.0.0.1:12345/recurring/report
        ```
      parameters:
        - $ref: '#/components/parameters/recurringName'
        - $ref: '#/components/parameters/recurringFrom'
      responses:
        '200':
          description: The recurring message.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Recurring' }
              example:
                { name: report, cron: '30 2 * * MON-FRI', timeZone: UTC, paused: false, message: { sender: cron,
                  recipient: reports, content: daily }, state: active, next: ['2027-01-04T02:30:00.000Z',
                  '2027-01-05T02:30:00.000Z', '2027-01-06T02:30:00.000Z'], last: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRecurring' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: removeRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Remove a recurring message.
      description: |
        The messages that it has stored stay. Scope: `send:SENDER`. Other tokens get 404.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/recurring/report
        ```
      parameters:
        - $ref: '#/components/parameters/recurringName'
        - $ref: '#/components/parameters/copies'
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRecurring' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }

  /recurring/{name}/run:
    post:
      operationId: runRecurring
      tags: [messages]
      security: [{ bearer: [] }, {}]
      summary: Send a recurring message now.
      description: |
        Stores one occurrence, whose `due` is the time of the request, even if the recurring message is paused. Its
        `next` and `last` stay as they are. A revoked one gets 422. An `Idempotency-Key` makes a retry safe; each
        recurring message has its own keys.

        Scope: those for both `PUT` and `GET /recurring/NAME`. Other tokens get 404.

        ```
        curl -i -X POST http://127.0.0.1:12345/recurring/report/run
        ```
      parameters:
        - $ref: '#/components/parameters/recurringName'
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/Idempotency-Key'
      requestBody:
        required: false
        content:
          application/json:
            schema: { type: object, additionalProperties: false }
            example: {}
      responses:
        '201':
          description: The message is stored.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MessageID' }
              example: { id: 23 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRecurring' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }

  /hooks:
    get:
      operationId: listHooks
      tags: [hooks]
      security: [{ bearer: [] }, {}]
      summary: List the hooks.
      description: |
        Scope: `admin`, or `send` and `receive` within a confined prefix.

        ```
        curl -s http://127.0.0.1:12345/hooks
        ```
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/afterName'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/listConsistency'
        - $ref: '#/components/parameters/onlyHooks'
      responses:
        '200':
          description: A page, sorted by name.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/HookList' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /hooks/{name}:
    put:
      operationId: setHook
      tags: [hooks]
      security: [{ bearer: [] }, {}]
      summary: Create or replace a hook.
      description: |
        A hook verifies the webhooks of a provider, and stores them as messages. The response of `GET` is a valid body.
        Scope: `admin`, or `send` and `receive` within a confined prefix.

        ```
        curl -i -X PUT http://127.0.0.1:12345/hooks/github \
          -d '{"recipient":"deploys","provider":"github","secrets":["change me"]}'
        ```
      parameters:
        - $ref: '#/components/parameters/hookName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/HookSettings' }
            example: { recipient: deploys, provider: github, secrets: [change me] }
      responses:
        '200':
          description: The hook already existed.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Hook' }
        '201':
          description: The hook was created.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Hook' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    post:
      operationId: receiveHookEvent
      tags: [hooks]
      summary: Deliver a signed webhook.
      description: |
        The provider's signature replaces the token. The body is stored byte for byte, whatever its media type, and must
        be UTF-8. A redelivery gets 200 too, and is not stored again. A backup always forwards the request. Query
        parameters are ignored. A node that gets more than 20 invalid signatures a second responds with 429. A witness
        can't check signatures, so it counts all requests.

        ```
        signature=$(printf hello | openssl dgst -sha256 -hmac 'change me' -r | cut -c-64)
        curl -i http://127.0.0.1:12345/hooks/github -d hello -H "X-Hub-Signature-256: sha256=$signature"
        ```
      parameters:
        - $ref: '#/components/parameters/hookName'
      requestBody:
        required: true
        content:
          text/plain:
            schema: { type: string }
      responses:
        '200':
          description: The webhook is stored.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/HookReceipt' }
            text/plain:
              schema: { type: string, description: 'For `slack`: empty, or the challenge of a URL verification.' }
        '401': { $ref: '#/components/responses/InvalidSignature' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchHook' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    get:
      operationId: showHook
      tags: [hooks]
      security: [{ bearer: [] }, {}]
      summary: Get a hook and its counts.
      description: |
        Scope: `admin`, or `send` and `receive` within a confined prefix.

        ```
        curl -s http://127.0.0.1:12345/hooks/github
        ```
      parameters:
        - $ref: '#/components/parameters/hookName'
      responses:
        '200':
          description: The hook, without its secrets.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Hook' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchHook' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: removeHook
      tags: [hooks]
      security: [{ bearer: [] }, {}]
      summary: Remove a hook.
      description: |
        The messages that it has stored stay.
        Scope: `admin`, or `send` and `receive` within a confined prefix.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/hooks/github
        ```
      parameters:
        - $ref: '#/components/parameters/hookName'
        - $ref: '#/components/parameters/copies'
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchHook' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }

  /consumers:
    get:
      operationId: listConsumers
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: List consumers.
      description: |
        Scope: `read`, or `read-prefix:TEXT` with a `prefix` that starts with TEXT.

        ```
        curl -s http://127.0.0.1:12345/consumers
        ```
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/afterName'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/listConsistency'
      responses:
        '200':
          description: A page, sorted by name. It ends before `limit` if counting the backlogs takes too long.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerList' }
              example:
                { consumers: [{ name: jobs, recipient: jobs, lease: 30s, attempts: 10, backoff: [1s, 10s, 1m, 10m, 1h],
                  maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d,
                  paused: false, after: 0, gap: false, leased: 0,
                  waiting: 0, dead: 0, unread: 1, backlog: 1, backlogAgeSeconds: 0, attention: [] }],
                  next: '/consumers?after=jobs', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}:
    put:
      operationId: setConsumer
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Create a consumer, or replace its settings.
      description: |
        Omitted settings get their defaults, except `paused` and `keep`, which stay. Only `PATCH` can change the filter,
        and `after` applies only on creation. A worker that repeats this request at every start should add
        `If-None-Match: *`, so that it never changes an existing consumer.
        The response of `GET` is a valid body: its counts and name are ignored, and so is an id in its `after`.

        A new queue continues the removed queue of the same name, or else of the same recipients if they have no other
        queue. An `after` other than 0 overrides its position, and a new name with `latest` continues nothing.
        If another queue has replaced the removed one, the new queue is created
        `draining`, so that it repeats no job. An `after` other than 0 makes it a second reader instead.
        A new name gets 422 if it would skip stored jobs because the removed queue had a wider filter. With an `after`
        of 1, it gets them all.

        Scope: `receive:NAME` can create only the consumer NAME with that recipient. `keep` needs `receive`, `deadTo`
        needs `send`, `removeHandled` needs both, and `push` needs `admin`.

        ```
        curl -i -X PUT http://127.0.0.1:12345/consumers/jobs -d '{"recipient":"jobs","removeHandled":"1d"}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/ConsumerSettings' }
            example: { recipient: jobs, removeHandled: 1d }
      responses:
        '200':
          description: The consumer already existed.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerInfo' }
        '201':
          description: The consumer was created.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerInfo' }
              example:
                { name: jobs, recipient: jobs, lease: 30s, attempts: 10, backoff: [1s, 10s, 1m, 10m, 1h],
                  maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d, paused: false, after: 0,
                  gap: false, leased: 0, waiting: 0, dead: 0 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    patch:
      operationId: changeConsumer
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Change some settings of a consumer.
      description: |
        The body is a JSON merge patch (RFC 7396), which is applied atomically. Omitted settings stay as they are, and
        `null` restores a default. `labels` and `push` are merged in the same way. If `maxLeased` has its default, it
        follows that default when `push` is added or removed.

        The filter can change in place. One of `recipient`, `recipients` and `recipientPrefix` replaces the other two,
        and `match` is replaced as a whole. Open messages stay, and nothing that was handled is repeated. Unread
        messages that only the old filter matches count as `skipped`, which may need `skip`. A body with `null` for two of those three fields
        gets 422.

        Scope: as for `PUT`. A new filter needs the scopes that creating the consumer would need.

        ```
        curl -i -X PATCH http://127.0.0.1:12345/consumers/jobs -d '{"attempts":5}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
        - name: skip
          in: query
          description: >-
            Allows a new filter to skip jobs. Without it, a queue with `removeHandled` gets 422 if the change's preview
            has `undelivered` above 0, or if the preview is incomplete and the filter narrows.
          schema: { type: boolean }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/ConsumerPatch' }
            example: { attempts: 5 }
          application/merge-patch+json:
            schema: { $ref: '#/components/schemas/ConsumerPatch' }
      responses:
        '200':
          description: The consumer after the change.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerInfo' }
              example:
                { name: jobs, recipient: jobs, lease: 30s, attempts: 5, backoff: [1s, 10s, 1m, 10m, 1h],
                  maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d, paused: false, after: 3,
                  gap: false, leased: 1, waiting: 0, dead: 0 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
    get:
      operationId: getConsumer
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Get the settings, position and counts of a consumer.
      description: |
        The result is linearizable.

        ```
        curl -s http://127.0.0.1:12345/consumers/jobs
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
      responses:
        '200':
          description: The consumer.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerInfo' }
              example:
                { name: jobs, recipient: jobs, lease: 30s, attempts: 10, backoff: [1s, 10s, 1m, 10m, 1h],
                  maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d,
                  paused: false, after: 3, gap: false, leased: 1,
                  waiting: 0, dead: 0, unread: 0, backlog: 0, backlogAgeSeconds: 0, attention: [] }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: removeConsumer
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Remove a consumer.
      description: |
        Its unhandled messages are not deleted. A cluster remembers a consumer with `removeHandled`, so that a later one
        continues it, and still removes its handled messages.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/consumers/jobs
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/lease:
    post:
      operationId: lease
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Lease the next messages.
      description: |
        No other worker gets a message during its lease. A lease that runs out counts as a failed attempt.
        If the client disconnects before the response, or the response is an error, the cluster releases the leases
        without counting an attempt. `Idempotency-Key` is rejected.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/lease -d '{"max":10}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/Tandem-Worker'
      requestBody:
        required: false
        content:
          application/json:
            schema: { $ref: '#/components/schemas/LeaseRequest' }
            example: { max: 10 }
      responses:
        '200':
          description: The leased messages. The list can be empty.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Deliveries' }
              example:
                { deliveries: [{ lease: '3-1a2d22210280000', attempt: 1, until: '2027-01-01T16:43:27.448Z',
                  message: { id: 3, sender: shop, recipient: jobs, content: resize photo 7,
                  timestamp: '2027-01-01T16:42:57.391Z', hlc: '01a2d2220fef0000' } }] }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/ack:
    post:
      operationId: acknowledge
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Acknowledge messages, and optionally send others atomically and lease the next ones.
      description: |
        Workers give `leases`, and mailboxes give `through`. The request is all or nothing. Repeating it returns 204;
        with `send`, it returns 409 and stores nothing, unless an `Idempotency-Key` replays the first response.

        With `next`, the request also leases messages, without waiting for any. The status describes the ack alone: if
        nothing can be leased, `deliveries` is empty. A rejected or replayed ack leases nothing.

        No rate or daily allowance refuses an ack with `leases`, a nack, a release or an extension. What they cost delays
        the subject's next lease instead.

        If a job was deleted or skipped while it ran, its ack succeeds, but does not change its `outcome`.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/ack \
             -d '{"leases":["3-019ab1f3c2580000"],"next":{"max":1}}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/Tandem-Worker'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/AckRequest' }
            example: { leases: [3-019ab1f3c2580000] }
      responses:
        '200':
          description: The acknowledgement is stored, and the body's `deliveries` are leased for `next`.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AckResponse' }
              example:
                { deliveries: [{ lease: '12-1a2d222107e0000', attempt: 1, until: '2027-01-01T16:43:27.534Z',
                  message: { id: 12, sender: shop, recipient: jobs, content: resize photo 8,
                  timestamp: '2027-01-01T16:42:57.531Z', hlc: '01a2d222107b0000' } }] }
        '201':
          description: The acknowledgement and the messages in `send` are stored. With `next`, the body is an object.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AckResponse' }
        '202':
          description: >-
            The acknowledgement is stored, and the messages in `send` are scheduled. With `next`, the body is an object.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AckResponse' }
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/nack:
    post:
      operationId: reject
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Report a failed attempt (nack).
      description: |
        The messages are delivered again after the backoff, or become dead letters after the last attempt.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/nack -d '{"leases":["3-019ab1f3c2580000"]}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/NackRequest' }
            example: { leases: [3-019ab1f3c2580000] }
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/release:
    post:
      operationId: release
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Return messages without counting an attempt.
      description: |
        For a worker that stops or is not ready. The next delivery has the same `attempt`.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/release -d '{"leases":["3-019ab1f3c2580000"]}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/ReleaseRequest' }
            example: { leases: [3-019ab1f3c2580000] }
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/extend:
    post:
      operationId: extend
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Extend leases.
      description: |
        The new duration starts now, and is at most the consumer's `timeout`. The leases keep their values.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/extend -d '{"leases":["3-019ab1f3c2580000"]}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/ExtendRequest' }
            example: { leases: [3-019ab1f3c2580000] }
      responses:
        '200':
          description: The new end of the leases.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/LeaseEnd' }
              example: { until: '2027-01-01T16:43:27.465Z' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/seek:
    post:
      operationId: seek
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Move the position, forwards or backwards.
      description: |
        With `skip: true`, it drops the unhandled jobs up to the ID, and leaves the later ones as they are. In a queue,
        the dropped jobs count as `skipped`. Counting may use half of the request timeout, and is too low if it needs more.

        With `skip: false`, the jobs after the ID become unread, and the earlier ones stay as they are. If a retention rule
        can drop the queue's jobs, the replay begins at the oldest job that is still readable. It gets 422 if a later job is
        leased, waiting or dead, and only a former filter matches it.

        Without `skip`, a seek to `latest` or beyond all that the queue has read skips. A seek to an ID at or before the
        position replays, unless that job is leased, waiting or dead. Any other seek gets 422.

        Stop a mailbox's reader first, or let it acknowledge with `from`. Otherwise, its next ack can undo the seek.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/seek -d '{"after":0}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/SeekRequest' }
            example: { after: 0 }
      responses:
        '204': { $ref: '#/components/responses/Done' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/cancel:
    post:
      operationId: cancelJobs
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Cancel running jobs.
      description: |
        Jobs that are leased or wait for a retry become dead letters, and their leases are lost. Other IDs are skipped.
        A gateway starts at the oldest open job, and stops at the first one that `ids` lacks.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/cancel -d '{"ids":[3]}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/CancelRequest' }
            example: { ids: [3] }
      responses:
        '200':
          description: The number of jobs that were cancelled.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RedriveResult' }
              example: { count: 1 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/redrive:
    post:
      operationId: redrive
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Retry or discard dead letters.
      description: |
        Dead letters keep their IDs, and start again with attempt 1. With `ids`, a message that is waiting for a retry
        is retried now. `group` and `reason` select dead letters instead. They are then processed in atomic pages of up
        to 1,000, so a failed request may have processed some, and can be repeated.

        Without `moved`, `ids` also accepts the ID that the sender of a scheduled job got.

        ```
        curl -i http://127.0.0.1:12345/consumers/jobs/redrive -d '{}'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: false
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RedriveRequest' }
            example: { discard: false }
      responses:
        '200':
          description: The number of dead letters affected.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RedriveResult' }
              example: { count: 1 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/open:
    get:
      operationId: listOpen
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: List leased, waiting and dead messages.
      description: |
        A page can be short or empty although `more` is true. `reason` finds only messages that still have their reason,
        which includes the latest 1,000 dead letters. Jobs that a retention rule hides are omitted, and so are those of an
        earlier filter whose recipient the token may not read.

        Scope: a worker's error needs `read` without a name, `work` for the consumer, or `receive` for its recipients or
        its `deadTo`. Other tokens get a `reason` of `null`, and 403 for a search by reason.

        ```
        curl -s 'http://127.0.0.1:12345/consumers/jobs/open?state=dead'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/state'
        - name: group
          in: query
          description: Return only messages of this group. The empty name selects the messages without a group.
          schema: { type: string, pattern: '^[^\x00]*$' }
        - name: reason
          in: query
          description: Return only messages whose `reason` contains this text, ignoring case.
          schema: { type: string, minLength: 1, pattern: '^[^\x00]*$' }
        - $ref: '#/components/parameters/afterNumber'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: A page, sorted by ID.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/OpenList' }
              example:
                { open: [{ state: dead, attempt: 1, until: null, reason: not an image,
                  deadSince: '2027-01-01T16:42:57.563Z', started: '2027-01-01T16:42:57.534Z', message: { id: 12,
                  sender: shop, recipient: jobs, content: resize photo 8, timestamp: '2027-01-01T16:42:57.531Z',
                  hlc: '01a2d222107b0000' } }], next: '/consumers/jobs/open?state=dead&after=12', more: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/messages/{id}:
    get:
      operationId: getJob
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Get the state of one message in a consumer, or wait until it is finished.
      description: |
        The result is linearizable. A wait needs no primary, so it continues through a failover. A job that a
        retention rule hides has no `message`, `reason` or `detail`. The last two need the same scopes as in `/open`.
        With only a `work` scope, a finished job has no `message`, and a moved one has no `reason`.

        The ID that the sender got also finds a scheduled job, and one that has returned from `deadTo`. The response has
        the ID of the job's current message. The cluster remembers the latest 100,000 such IDs. For an older one, it
        searches the queue's unhandled jobs, and responds with 503 if that takes more than 2 seconds.

        A 404 has `shared: true` if `name` is the message's recipient, the token may read it, and a queue with `keep`
        or `removeHandled` has not handled it. It has `shared: false` if the node knows that every queue whose filter
        still matches the job has finished it, and that none of them has moved it to `deadTo`.

        ```
        curl -s 'http://127.0.0.1:12345/consumers/jobs/messages/3'
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/id'
        - name: wait
          in: query
          description: |
            How long to wait for the state `dead`, `moved` or `done`. Up to 60 s is accepted, but the node returns the
            current state after at most 45 s, or earlier if it stops. The default is 0.
          schema: { $ref: '#/components/schemas/Wait' }
        - $ref: '#/components/parameters/preview'
      responses:
        '200':
          description: The state of the message.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Job' }
              example:
                { id: 3, state: done, outcome: acked, message: { id: 3, sender: shop, recipient: jobs,
                  content: resize photo 7, timestamp: '2027-01-01T16:42:57.391Z', hlc: '01a2d2220fef0000' } }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchJob' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/activity:
    get:
      operationId: getActivity
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Get a consumer with its recent rates and failed attempts.
      description: |
        The primary keeps this history in memory, for up to 500 active consumers. A new primary starts its own.
        It omits the failures of jobs that are no longer readable. A `reason` needs the same scopes as in `/open`.

        ```
        curl -s http://127.0.0.1:12345/consumers/jobs/activity
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
      responses:
        '200':
          description: The consumer and its history.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Activity' }
              examples:
                shortened:
                  summary: With only the last 3 of the 60 steps in rates
                  value:
                    { consumer: { name: jobs, recipient: jobs, lease: 30s, attempts: 5, backoff: [1s, 10s, 1m, 10m, 1h],
                      maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d,
                      paused: false, after: 12, gap: false, leased: 0,
                      waiting: 0, dead: 1, unread: 0, backlog: 0, backlogAgeSeconds: 0, attention: [dead] },
                      attention: [dead], reason: not an image, workers: { waiting: 0,
                      lastSeen: '2027-01-01T16:42:57.564Z' }, failures: [{ id: 12, attempt: 1,
                      time: '2027-01-01T16:42:57.564Z', reason: not an image }],
                      rates: { end: '2027-01-01T16:43:05.000Z', stepSeconds: 5, leased: [0, 3, 0], acknowledged: [0, 1,
                      0], failed: [0, 1, 0] } }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /backlogs:
    get:
      operationId: rankConsumers
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Search, sort and sum all consumers, and find those that need attention.
      description: |
        Scope: `read`. A confined token gets only the consumers inside its prefix.

        ```
        curl -s 'http://127.0.0.1:12345/backlogs?only=attention'
        ```
        Settings and open messages are current. `unread` and the age come from a background scan of all consumers,
        which these requests advance. With up to 250 consumers, a request normally completes a pass.
      parameters:
        - name: search
          in: query
          description: Select consumers whose name or recipients contain this text, ignoring ASCII case.
          schema: { type: string, pattern: '^[^\x00]*$' }
        - name: only
          in: query
          description: Select consumers that need attention, are paused, or have `push`.
          schema: { type: string, enum: [attention, paused, push] }
        - name: sort
          in: query
          description: The largest or most urgent come first, and ties are in name order. The default is `attention`.
          schema: { type: string, enum: [attention, name, backlog, age, leased, waiting, dead] }
        - name: offset
          in: query
          description: How many consumers to skip.
          schema: { type: integer, minimum: 0, maximum: 10000 }
        - $ref: '#/components/parameters/limit'
      responses:
        '200':
          description: A page, and the totals of all pages.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BacklogList' }
              examples:
                shortened:
                  summary: With only the last 3 of the 60 steps in rates
                  value:
                    { totals: { consumers: 1, attention: 1, backlog: 0, leased: 0, waiting: 0, dead: 1, scheduled: 0 },
                      complete: true, backlogs: [{ consumer: { name: jobs, recipient: jobs, lease: 30s, attempts: 5,
                      backoff: [1s, 10s, 1m, 10m, 1h], maxLeased: 1000, ordered: false, keep: true, removeHandled: 1d,
                      paused: false, after: 12, gap: false, leased: 0, waiting: 0, dead: 1, unread: 0, backlog: 0,
                      backlogAgeSeconds: 0, attention: [dead] }, attention: [dead], reason: not an image }],
                      rates: { end: '2027-01-01T16:43:05.000Z', stepSeconds: 5, leased: [0, 3, 0], acknowledged: [0, 1,
                      0], failed: [0, 1, 0] } }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /consumers/{name}/recipients:
    get:
      operationId: getRecipients
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Get the recipients and the sender filter of a consumer.
      description: |
        The client libraries use it to address a job. Besides the scopes that can read the consumer, `append:NAME` or
        `send:NAME` for the consumer's own name is enough. If another queue has replaced a removed one, the 404 has
        `formerFilter`.

        ```
        curl -s http://127.0.0.1:12345/consumers/jobs/recipients
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
      responses:
        '200':
          description: The parts of the filter that are set.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerRecipients' }
              example: { recipient: jobs }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /consumers/{name}/groups:
    get:
      operationId: listGroups
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: List the groups with the most unread, leased and waiting messages.
      description: |
        It covers the groups that workers have reached, and those among the next 1,000 unread messages.

        ```
        curl -s http://127.0.0.1:12345/consumers/jobs/groups
        ```
      parameters:
        - $ref: '#/components/parameters/consumerName'
        - $ref: '#/components/parameters/limit'
      responses:
        '200':
          description: The busiest groups first.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/GroupList' }
              example: { total: 1, groups: [{ group: 'customer:7', leased: 1, waiting: 0, unread: 2 }] }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchConsumer' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /members:
    get:
      operationId: listMembers
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: List the members of the cluster.
      description: |
        Scope: `status`.

        Returns the membership in this node's log. A change takes effect as soon as it is appended.

        ```
        curl -s http://127.0.0.1:12345/members
        ```
      responses:
        '200':
          description: The members, sorted by name.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberList' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                members:
                  - { id: a, kind: voter, url: 'http://127.0.0.1:12345', incarnation: 5d0c4b7a1e9f8360 }
                  - { id: b, kind: voter, url: 'http://127.0.0.1:12346', incarnation: e2a4f1b03c7d5968 }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }
    post:
      operationId: setMember
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Add a member, or change its role or URL.
      description: |
        Scope: `admin`.

        The body describes the desired state of the member; omitted fields stay unchanged. Each request performs one
        step. A 202 means that another step remains, such as promoting a new learner to a voter: repeat the request. The
        request is idempotent.

        A node started with `tandem serve --join URL` sends this request itself.

        ```
        curl -i http://127.0.0.1:12345/members -H 'Content-Type: application/json' \
             -d '{"id":"d","kind":"voter"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/MemberUpdate' }
            example: { id: d, kind: voter, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
      responses:
        '200':
          description: The member is in the requested state.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberReport' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                member: { id: d, kind: learner, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
        '201':
          description: The member was added and is in the requested state.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberReport' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                member: { id: d, kind: learner, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
        '202':
          description: One step is complete. Repeat the request for the next step.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberReport' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                member: { id: d, kind: learner, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: removeMember
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Remove a member.
      description: |
        Scope: `admin`.

        Removal is permanent. The removed node serves stale reads until you stop it, but no longer replicates or votes.
        If you remove the primary, it transfers leadership.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/members -H 'Content-Type: application/json' -d '{"id":"d"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/MemberName' }
            example: { id: d }
      responses:
        '200':
          description: The member was removed. The body has its last state.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberReport' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                member: { id: d, kind: learner, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /members/{id}:
    delete:
      operationId: removeNamedMember
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Remove the member named in the path.
      description: |
        Scope: `admin`.

        Equivalent to `DELETE /members`, but needs no body.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/members/d
        ```
      parameters:
        - $ref: '#/components/parameters/memberName'
        - $ref: '#/components/parameters/incarnation'
      responses:
        '200':
          description: The member was removed. The body has its last state.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/MemberReport' }
              example:
                cluster: 3f9a1c0e5b7d42688a0f3e21c4d5b697
                member: { id: d, kind: learner, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /leader:
    post:
      operationId: transferLeader
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Transfer leadership to another node.
      description: |
        Scope: `admin`.

        Use this before maintenance. The primary brings the target up to date, then transfers leadership. Requests that
        arrive meanwhile are held, not lost. The response is sent once the target is the primary.

        ```
        curl -i http://127.0.0.1:12345/leader -H 'Content-Type: application/json' -d '{"to":"b"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Transfer' }
            example: { to: b }
      responses:
        '200':
          description: The target is the primary.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/LeaderReport' }
              example:
                leader: { id: b, url: 'http://127.0.0.1:12346' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '409': { $ref: '#/components/responses/NoSuccessor' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/TransferUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /promote:
    post:
      operationId: promote
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Force this node to become the primary after quorum loss.
      description: |
        Scope: `admin`.

        Use this if the cluster can no longer elect a primary: a pair lost one node, three nodes lost two, or a degraded
        pair with a witness lost its primary. The request is never forwarded. This node becomes the primary and the only
        voter, in a new epoch. A witness is removed, and the other members become learners. Former voters catch up when
        they return and become voters again, unless they have messages that this node lacks.

        A pair loses no acknowledged message. If other nodes could have acknowledged messages without this one, the
        request fails with 409 unless `acceptLoss` is true. The error names the ID after which entries may be missing.
        Those entries can hold older messages that compaction has moved, so lower IDs can be lost too.

        A learner can be promoted too, and always needs `acceptLoss`. With that field, the node first copies its
        log to skip the lost IDs. If that outlasts the request, `/status` reports `promoting` until it is done.

        For five election timeouts after the node starts or last hears from a primary (2.5 s by default), an election
        may still succeed. The request then fails with 503 `promotion-too-soon`, so retry it.

        Never promote two nodes. When they detect the split brain, both stop serving, and you must discard the data of
        one (`/problems/promoted-apart`).

        ```
        curl -i http://127.0.0.1:12346/promote -H 'Content-Type: application/json' -d '{"epoch":0}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Promotion' }
            example: { epoch: 0 }
      responses:
        '200':
          description: This node is now the primary and the only voter.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/PromotionReport' }
              example: { epoch: 1, mayLackAfter: null }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/NotPromoted' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/PromotionUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /retention:
    get:
      operationId: showRetention
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Get the retention policy.
      description: |
        Scope: `status`.

        Returns this node's copy of the policy immediately, even without a primary. With
        `consistency=linearizable`, it includes every acknowledged change.

        ```
        curl -s http://127.0.0.1:12345/retention
        ```
      parameters:
        - $ref: '#/components/parameters/policyConsistency'
      responses:
        '200':
          description: The policy. Null means no limit.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Retention' }
              example: { maxAge: 7d, maxMessages: 1000000, maxBytes: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    put:
      operationId: setRetention
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Change the retention policy.
      description: |
        Scope: `admin`.

        The limits cover the recipients without a rule. When any is exceeded, every node deletes the oldest messages.
        They disappear from reads within about two seconds, and disk space is freed one log segment at a time. The
        request also works on full disks, so you can use it to free space.

        Omitted settings stay unchanged. Null removes a limit, or restores the default of `eraseWithin`, `whenFull` or
        `keep`. An empty object gets 422.

        ```
        curl -i -X PUT http://127.0.0.1:12345/retention -H 'Content-Type: application/json' \
             -d '{"maxAge":"7d"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RetentionUpdate' }
            example: { maxAge: 7d, maxMessages: 1000000 }
      responses:
        '200':
          description: The new policy.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Retention' }
              example: { maxAge: 7d, maxMessages: 1000000, maxBytes: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /retention/cleanups:
    get:
      operationId: listCleanups
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Name the queues with `removeHandled`, and compare it with the policy's `maxAge`.
      description: |
        Scope: `admin`.

        A queue's cleanup replaces the policy for its handled messages. The response omits a queue if rules cover all
        of its recipients. If the policy has no `maxAge`, `shorter` and `longer` are empty. It is linearizable.

        ```
        curl -s http://127.0.0.1:12345/retention/cleanups
        ```
      responses:
        '200':
          description: All such queues, those that remove handled messages sooner, and those that keep them longer.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/CleanupReport' }
              example:
                all: { queues: [{ name: jobs, removeHandled: 1d }], count: 1 }
                shorter: { queues: [{ name: jobs, removeHandled: 1d }], count: 1 }
                longer: { queues: [], count: 0 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /retention/rules:
    get:
      operationId: listRetentionRules
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: List the retention rules.
      description: |
        Scope: `admin`.

        The result is linearizable.

        ```
        curl -s http://127.0.0.1:12345/retention/rules
        ```
      parameters:
        - $ref: '#/components/parameters/prefix'
        - $ref: '#/components/parameters/afterName'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/listConsistency'
      responses:
        '200':
          description: A page, sorted by name.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RetentionRuleList' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /retention/rules/{name}:
    put:
      operationId: setRetentionRule
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Create or replace a retention rule.
      description: |
        Scope: `admin`.

        A rule replaces the policy's limits for one recipient, or for all recipients with a prefix. An exact name wins
        over a prefix, and a longer prefix over a shorter one. The limits apply to each recipient separately, and hold
        for readers within 5 seconds. Loosening them can bring back messages that compaction has not reached. A
        rule without limits keeps messages indefinitely.

        Omitted settings get their defaults, but a pause stays. The response of `GET` is a valid body: its name is
        ignored. A cluster can have 10,000 rules, and no two with the same `recipient` or `recipientPrefix`.

        ```
        curl -i -X PUT http://127.0.0.1:12345/retention/rules/jobs \
             -d '{"recipient":"jobs","untilHandled":true}'
        ```
      parameters:
        - $ref: '#/components/parameters/ruleName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RetentionRuleSettings' }
            example: { recipientPrefix: jobs., untilHandled: true, maxBytes: 1073741824, whenFull: refuse }
      responses:
        '200':
          description: The rule.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RetentionRule' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    patch:
      operationId: changeRetentionRule
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Pause, resume or change a retention rule.
      description: |
        Scope: `admin`.

        The change is atomic. Omitted settings stay as they are, and `null` restores a default. `recipient` and
        `recipientPrefix` replace each other.

        ```
        curl -i -X PATCH http://127.0.0.1:12345/retention/rules/jobs -d '{"paused":true}'
        ```
      parameters:
        - $ref: '#/components/parameters/ruleName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RetentionRuleSettings' }
            example: { paused: true }
      responses:
        '200':
          description: The rule.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RetentionRule' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRule' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    get:
      operationId: getRetentionRule
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Get a retention rule.
      description: |
        Scope: `admin`.

        The result is linearizable.

        ```
        curl -s http://127.0.0.1:12345/retention/rules/jobs
        ```
      parameters:
        - $ref: '#/components/parameters/ruleName'
      responses:
        '200':
          description: The rule.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RetentionRule' }
              example:
                { name: jobs, recipientPrefix: jobs., untilHandled: true, maxAge: null, maxMessages: null,
                  maxBytes: 1073741824, whenFull: refuse, paused: false }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRule' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
    delete:
      operationId: removeRetentionRule
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Remove a retention rule.
      description: |
        Scope: `admin`.

        The next matching rule, or else a queue's cleanup or the policy, then applies, and may remove its messages.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/retention/rules/jobs
        ```
      parameters:
        - $ref: '#/components/parameters/ruleName'
      responses:
        '204':
          description: The rule was removed.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchRule' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /preview:
    post:
      operationId: previewChanges
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Count what changes would do to messages.
      description: |
        Changes nothing. Each change needs the scopes of its own request. If one would be refused, the response is its
        problem, with its `position` in the list. A filter that skips jobs is counted instead, and a redrive's need for
        `toAll` is not checked.

        ```
        curl -s http://127.0.0.1:12345/preview \
             -d '{"changes":[{"method":"PUT","path":"/retention","body":{"eraseWithin":null}}]}'
        ```
      parameters:
        - name: wait
          in: query
          description: |
            The node counts for about a second. While it has found no effect, it continues for up to this long, but at
            most 45 s. Up to 60 s is accepted. Ignored for confined tokens and those of applications.
          schema: { $ref: '#/components/schemas/Wait' }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PreviewRequest' }
            example: { changes: [{ method: PUT, path: /retention, body: { maxAge: 7d } }] }
      responses:
        '200':
          description: The combined effect of the changes.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Preview' }
              example:
                { effects: [], isLowerBound: false, lastMessage: 23, notices: [], repeated: 0, undelivered: 0,
                  unprotected: 0 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchTarget' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /changes:
    post:
      operationId: commitChanges
      tags: [consumers]
      security: [{ bearer: [] }, {}]
      summary: Make several changes atomically.
      description: |
        Makes all changes or none. Each needs the scopes of its own request. If one is refused, the response is its
        problem, with its `position` in the list. A retry after 504 is safe. A list that changes only the retention policy
        and rules ignores `--min-copies`, as their own routes do.

        If a consumer gains messages that another one loses, the old one keeps those that are already stored, and the
        new one gets the later ones. If the list deletes the old one, it drains instead. In a later list, `DELETE`
        removes it if it has no unhandled messages, and `PUT`, or `PATCH` with `"draining":false`, gives it new
        messages again. It also takes back the messages that its replacement gives up without a move.

        ```
        curl -s http://127.0.0.1:12345/changes \
             -d '{"changes":[{"method":"PUT","path":"/retention","body":{"eraseWithin":null}}]}'
        ```
      parameters:
        - $ref: '#/components/parameters/copies'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/ChangesRequest' }
            example: { changes: [{ method: PUT, path: /retention, body: { eraseWithin: null } }] }
      responses:
        '200':
          description: All changes are committed.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Durability: { $ref: '#/components/headers/Durability' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema:
                type: object
                required: [draining]
                properties:
                  draining:
                    type: array
                    items: { type: string }
                    description: The consumers that drain instead of being deleted.
              example: { draining: [] }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '404': { $ref: '#/components/responses/NoSuchTarget' }
        '409': { $ref: '#/components/responses/ConsumerConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/ConsumerUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '507': { $ref: '#/components/responses/DiskFull' }
        default: { $ref: '#/components/responses/Rejected' }
  /retention/usage:
    get:
      operationId: getRetentionUsage
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Get the recipients that use the most disk space.
      description: |
        Scope: `admin`.

        The primary reports the messages that retention still keeps, within seconds of a change. `measuredAt` stays the
        same while nothing changes. A new primary responds with 503 until its first report.

        ```
        curl -s 'http://127.0.0.1:12345/retention/usage?limit=10'
        ```
      parameters:
        - $ref: '#/components/parameters/recipientLimit'
      responses:
        '200':
          description: The totals, and the largest recipients.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RetentionUsage' }
              example:
                measuredAt: '2025-11-23T18:04:11.352Z'
                messages: 1200
                bytes: 1310720
                unhandledMessages: 200
                unhandledBytes: 218400
                storedBytes: 4194304
                liveBytes: 1400000
                recipients:
                  - { recipient: jobs, messages: 1200, bytes: 1310720, unhandledMessages: 200, unhandledBytes: 218400,
                      rule: jobs }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/UsageUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /backup:
    get:
      operationId: downloadBackup
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Download a backup of the cluster.
      description: |
        Scope: `admin`.

        Streams everything that was acknowledged before the request, as a file for `tandem restore`. The request is not
        forwarded: a witness or a lagging node returns 421 and names the primary. A download can fail after the status
        was sent, so verify the file with `tandem restore --check`.

        ```
        (
            umask 077
            file=tandem-$(date -u +%Y%m%dT%H%M%SZ).backup
            trap 'rm -f "$file.new"' EXIT
            curl -fsS -o "$file.new" localhost:12345/backup &&
                tandem restore --check "$file.new" &&
                mv "$file.new" "$file"
        )
        ```
      parameters:
        - name: consistency
          in: query
          description: |
            A `stale` backup has this node's log, and needs no primary. It may lack the latest messages, and may end with
            some that were not acknowledged. The default is `linearizable`.
          schema: { type: string, enum: [linearizable, stale] }
      responses:
        '200':
          description: The backup. It is not encrypted, and contains the secrets of hooks and push consumers.
          headers:
            Content-Disposition: { description: A suggested file name., schema: { type: string } }
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/BackupInProgress' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /usage:
    get:
      operationId: listUsage
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: List the subjects that use the most of a resource on this node.
      description: |
        Scope: `admin`.

        Each node counts the requests that clients sent to it in the last one to two hours, and starts from zero after
        a restart. Tokens without limits are not counted.

        ```
        curl -s 'http://127.0.0.1:12345/usage?by=storedBytes&limit=10'
        ```
      parameters:
        - name: by
          in: query
          description: The figure to rank by. The default is `requests`. Subjects for which it is 0 are omitted.
          schema: { type: string, enum: [requests, rejections, storedBytes, keys, schedules, deletions, responseBytes, memoryBytes] }
        - name: limit
          in: query
          description: The maximum number of subjects in the response. The default is 100.
          schema: { type: integer, minimum: 1, maximum: 1000 }
      responses:
        '200':
          description: The subjects, largest first.
          content:
            application/json:
              schema:
                type: object
                required: [subjects]
                properties:
                  subjects: { type: array, items: { $ref: '#/components/schemas/SubjectUsage' } }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        default: { $ref: '#/components/responses/Rejected' }
  /revocations:
    get:
      operationId: listRevocations
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: List the token revocations.
      description: |
        Scope: `admin`.

        Returns this node's view, even without a primary. An application's subjects are listed for 25 to 26 hours.

        ```
        curl -s --cacert tandem.secret.ca.pem --oauth2-bearer "$TANDEM_TOKEN" \
             https://localhost:12345/revocations
        ```
      responses:
        '200':
          description: The revocations in force.
          content:
            application/json:
              schema:
                type: object
                required: [revocations]
                properties:
                  revocations: { type: array, items: { $ref: '#/components/schemas/Revocation' } }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        default: { $ref: '#/components/responses/Rejected' }
    post:
      operationId: revokeTokens
      tags: [administration]
      security: [{ bearer: [] }, {}]
      summary: Revoke the tokens of a subject or an issuer.
      description: |
        Scope: `admin`, or `revoke` for subjects of the token's own issuer.

        Invalidates the subject's tokens with `iat` up to `through`, and ends their streams within a second. The
        response waits for the end of that second, so that new tokens are valid. Without `subject`, the issuer is revoked
        permanently. An issuer can have 100,000 revoked subjects.

        ```
        curl -i --cacert tandem.secret.ca.pem --oauth2-bearer "$TANDEM_TOKEN" \
             https://localhost:12345/revocations \
             -H 'Content-Type: application/json' -d '{"issuer":"shop","subject":"bob"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RevocationRequest' }
            example: { issuer: shop, subject: bob }
      responses:
        '200':
          description: The revocation is committed.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Revocation' }
              example: { issuer: shop, subject: bob, through: 1800000000 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /status:
    get:
      operationId: getStatus
      tags: [operation]
      security: [{ bearer: [] }, {}]
      summary: Get the status of the node and its cluster.
      description: |
        Scope: `status`.

        The node responds immediately from its local state, even without a primary and during startup or bootstrap.
        Like `/health`, `/livez` and `/readyz`, this route ignores unknown parameters, such as a cache buster.

        ```
        curl -s 'http://127.0.0.1:12345/status?pretty'
        ```
      parameters:
        - name: pretty
          in: query
          description: Indent the JSON.
          allowEmptyValue: true
          schema: { type: string }
      responses:
        '200':
          description: The status.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Status' }
              x-gateway-schema: { $ref: '#/components/schemas/GatewayStatus' }
              example:
                health: ok
                summary: a is the primary; 3 of 3 copies are current
                node:
                  id: a
                  incarnation: 5d0c4b7a1e9f8360
                  url: http://127.0.0.1:12345
                  kind: voter
                  version: 0.19.0
                  uptimeSeconds: 4711
                cluster: { id: 3f9a1c0e5b7d42688a0f3e21c4d5b697, epoch: 0, format: 8 }
                role: primary
                state: leader
                term: 3
                leader: { id: a, url: 'http://127.0.0.1:12345' }
                lastIndex: 1050
                lastTerm: 3
                commitIndex: 1050
                mayLackAfter: 1050
                snapshotIncomplete: false
                appliedIndex: 1050
                catchUp: null
                firstId: 3
                lastId: 1050
                messages: 1046
                idempotencyKeys: { known: 1046, limit: 1000000 }
                security: { mode: 'off', generations: [] }
                degraded: false
                members:
                  - id: a
                    url: http://127.0.0.1:12345
                    kind: voter
                    matchIndex: 1050
                    lagEntries: 0
                    lastContactMs: 0
                    clockOffsetMs: 0
                    roundTripMs: null
                    reachable: true
                    stalled: false
                  - { id: b, url: 'http://127.0.0.1:12346', kind: voter, matchIndex: 1050, lagEntries: 0,
                      lastContactMs: 3, clockOffsetMs: 0.257, roundTripMs: 1.05, reachable: true, stalled: false }
                  - { id: c, url: 'http://127.0.0.1:12347', kind: voter, matchIndex: 1050, lagEntries: 0,
                      lastContactMs: 3, clockOffsetMs: 0.257, roundTripMs: 1.05, reachable: true, stalled: false }
                consumers: { count: 1, scheduled: 0, stateBytes: 325, holdingRetention: null }
                clock: { hlc: 019ab1f3c2580000, synchronized: true, offsetMs: 0.012, maxErrorMs: 3.5 }
                storage: { bytes: 134217728, freeBytes: 53687091200, liveBytes: 98566144, cleaning: false,
                  oldestIndex: 1, erasedThrough: 0, fsyncMsP99: 0.41, scrubs: 3, damagedEntries: 0, repairedEntries: 0 }
                problems: []
                notices: []
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }
  /health:
    get:
      operationId: getHealth
      tags: [operation]
      summary: Check whether writes succeed, for monitors that read only the HTTP status.
      description: |
        Reports the `health` of `/status`. Use `/readyz` for a load balancer, and `/livez` as a liveness probe.
        A gateway reports the outage of a single partition as `warning`, which fails only with `strict`.

        ```
        curl -i 'http://127.0.0.1:12345/health?strict'
        ```
      parameters:
        - name: strict
          in: query
          description: Return 503 for `warning` too.
          allowEmptyValue: true
          schema: { type: string }
      responses:
        '200':
          description: The health is `ok`, or `warning` without `strict`.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/HealthReport' }
              example: { health: ok }
        '503':
          description: The health is `unavailable`, or `warning` with `strict`, or the node cannot accept the request.
          x-problems: [overloaded, stopping, too-many-connections]
          headers:
            Retry-After: { $ref: '#/components/headers/Retry-After' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
            application/json:
              schema: { $ref: '#/components/schemas/HealthReport' }
              example: { health: unavailable }
        default: { $ref: '#/components/responses/Rejected' }
    options:
      operationId: checkHealth
      tags: [operation]
      summary: Check the health with OPTIONS, the default method of some load balancers.
      description: |
        ```
        curl -i -X OPTIONS http://127.0.0.1:12345/health
        ```
      parameters:
        - name: strict
          in: query
          description: Return 503 for `warning` too.
          allowEmptyValue: true
          schema: { type: string }
      responses:
        '204':
          description: The health is `ok`, or `warning` without `strict`.
          headers:
            Allow: { $ref: '#/components/headers/Allow' }
        '503':
          description: The health is `unavailable`, or `warning` with `strict`, or the node cannot accept the request.
          x-problems: [overloaded, stopping, too-many-connections]
          headers:
            Retry-After: { $ref: '#/components/headers/Retry-After' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
            application/json:
              schema: { $ref: '#/components/schemas/HealthReport' }
              example: { health: unavailable }
        default: { $ref: '#/components/responses/Rejected' }
  /livez:
    get:
      operationId: getLiveness
      tags: [operation]
      summary: Check liveness. Restart the process if this fails.
      description: |
        ```
        curl -i 'http://127.0.0.1:12345/livez?verbose'
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromLivez'
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }
  /readyz:
    get:
      operationId: getReadiness
      tags: [operation]
      summary: Check whether the node is ready for requests.
      description: |
        Runs the checks `running`, `formed` (the cluster is bootstrapped), `whole` (the log is intact), `indexed`,
        `leader` and `caught-up`.

        ```
        curl -i 'http://127.0.0.1:12345/readyz?verbose'
        curl -i 'http://127.0.0.1:12345/readyz?exclude=leader'
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromReadyz'
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '503':
          description: The node is not ready (failed checks start with `[-]`), or cannot accept the request.
          x-problems: [overloaded, stopping, too-many-connections]
          headers:
            Retry-After: { $ref: '#/components/headers/Retry-After' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
            text/plain:
              schema: { type: string }
              example: |
                [+]running ok
                [+]formed ok
                [+]whole ok
                [+]indexed ok
                [-]leader failed: no primary is known
                [+]caught-up ok
        default: { $ref: '#/components/responses/Rejected' }
    options:
      operationId: checkReadiness
      tags: [operation]
      summary: Check readiness with OPTIONS, the default method of some load balancers.
      description: |
        ```
        curl -i -X OPTIONS http://127.0.0.1:12345/readyz
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromReadyz'
      responses:
        '204':
          description: The node is ready.
          headers:
            Allow: { $ref: '#/components/headers/Allow' }
        '503':
          description: The node is not ready (failed checks start with `[-]`), or cannot accept the request.
          x-problems: [overloaded, stopping, too-many-connections]
          headers:
            Retry-After: { $ref: '#/components/headers/Retry-After' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
            text/plain:
              schema: { type: string }
              example: |
                [+]running ok
                [+]formed ok
                [+]whole ok
                [+]indexed ok
                [-]leader failed: no primary is known
                [+]caught-up ok
        default: { $ref: '#/components/responses/Rejected' }

  /metrics:
    get:
      operationId: getMetrics
      tags: [operation]
      security: [{ bearer: [] }, {}]
      summary: Get Prometheus metrics.
      description: |
        Scope: `status`.

        Returns request counts and latencies, and the state of the node, its log and its members, in the Prometheus text
        format.

        ```
        curl -s http://127.0.0.1:12345/metrics
        ```
      responses:
        '200':
          description: The metrics.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            text/plain:
              schema: { type: string }
              examples:
                shortened:
                  summary: The first lines
                  value: |
                    # HELP tandem_node_info Node metadata as labels; always 1.
                    # TYPE tandem_node_info gauge
                    tandem_node_info{node="a",kind="voter",version="0.19.0"} 1
                    # HELP tandem_uptime_seconds Time since the process started.
                    # TYPE tandem_uptime_seconds gauge
                    tandem_uptime_seconds 16.231445455
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '429': { $ref: '#/components/responses/RateLimited' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }

  /version:
    get:
      operationId: getVersion
      tags: [documents]
      summary: Get the server version.
      description: |
        ```
        curl -s http://127.0.0.1:12345/version
        ```
      responses:
        '200':
          description: The server's name and version.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Version' }
              example: { name: tandem, version: 0.19.0 }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      tags: [documents]
      summary: Get this specification.
      description: |
        ```
        curl -s http://127.0.0.1:12345/openapi.yaml
        ```
      responses:
        '200':
          description: The OpenAPI 3.1 document.
          content:
            application/yaml:
              schema: {}
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }
  /console/{file}:
    get:
      operationId: getConsoleFile
      tags: [documents]
      summary: Get a script, style sheet or image of the web console.
      description: |
        The page at `/` loads these files. Their names and contents can change in any version.

        ```
        curl -s http://127.0.0.1:12345/console/main.js
        ```
      parameters:
        - $ref: '#/components/parameters/consoleFile'
      responses:
        '200':
          description: The file.
          content:
            text/javascript:
              schema: { type: string }
            text/css:
              schema: { type: string }
            image/svg+xml:
              schema: { type: string }
        '404': { $ref: '#/components/responses/NoSuchPath' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }

  /problems/{name}:
    get:
      operationId: getProblem
      tags: [documents]
      summary: Explain an error and its remedy.
      description: |
        The `type` of each error links here. This endpoint also explains the `problems` and `notices` in `/status`.

        ```
        curl -s http://127.0.0.1:12345/problems/no-primary
        ```
      parameters:
        - $ref: '#/components/parameters/name'
      responses:
        '200':
          description: An explanation in Markdown.
          content:
            text/markdown:
              schema: { type: string }
        '404': { $ref: '#/components/responses/NoSuchProblem' }
        '503': { $ref: '#/components/responses/Unavailable' }
        default: { $ref: '#/components/responses/Rejected' }

  /replicate:
    post:
      operationId: replicate
      tags: [internal]
      x-internal: true
      summary: Append log entries, or send a heartbeat.
      requestBody:
        description: A heartbeat or an append. A primary sends the compact encoding. JSON has its CRC-32C in `Content-Digest`.
        required: true
        content:
          application/json:
            schema: { type: object }
          application/vnd.tandem.rpc:
            schema: { type: string, format: binary, description: 'A binary header, log entries and a checksum. See docs/develop/replication.md.' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /vote:
    post:
      operationId: vote
      tags: [internal]
      x-internal: true
      summary: Request a pre-vote or a vote.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /read-index:
    post:
      operationId: readIndex
      tags: [internal]
      x-internal: true
      summary: Get the primary's commit index for a linearizable read.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /take-over:
    post:
      operationId: takeOver
      tags: [internal]
      x-internal: true
      summary: Tell the target of a leadership transfer to start an election.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /snapshot:
    post:
      operationId: snapshot
      tags: [internal]
      x-internal: true
      summary: Install the snapshot that replaces the deleted start of the primary's log.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /repair:
    post:
      operationId: repair
      tags: [internal]
      x-internal: true
      summary: Fetch copies of corrupted log entries.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }
  /delivered:
    post:
      operationId: delivered
      tags: [internal]
      x-internal: true
      summary: Tell the primary which leases were sent to their workers, and which never will be.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

  /form:
    post:
      operationId: form
      tags: [internal]
      x-internal: true
      summary: Bootstrap a new cluster.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses:
        '200':
          description: The RPC reply.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
            application/vnd.tandem.rpc:
              schema: { type: string, format: binary, description: 'Only in response to a request of this type.' }
        '403': { $ref: '#/components/responses/Forbidden' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        default: { $ref: '#/components/responses/Rejected' }

components:
  # The server also accepts Basic. If it were listed, Ruby clients would send empty credentials instead of the token.
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A token of `tandem token new` or of an application (HS256), or of an identity provider that `--issuer` names
        (RS256, ES256 or EdDSA). A provider's token has the scopes that `--grant` gives it.

        Each `receive` scope includes the `read` scope for the same names, which is enough for every `GET` of a consumer.
        Wherever an operation accepts a scope such as `send:NAME`, it also accepts `send-prefix:TEXT` if NAME starts with
        TEXT. A token with the claim `tandem_prefix` can use only names that start with it, and lists show only those.

        `send:NAME` includes `post:NAME`, which permits no recurring messages. Both include `append:NAME`, which permits only
        sending. The claim `to` limits the recipients of all three: each element is a name, or an object such as
        `{"prefix":"user:"}`. An application's token that names its sender can send only if it has `to`, `tandem_prefix` or
        `"tandem_to_any": true`. A token has at most 15 KiB.

  parameters:
    Tandem-Worker:
      name: Tandem-Worker
      in: header
      description: Names the worker that gets the leases, such as by its host and process ID.
      schema: { type: string, maxLength: 64, pattern: '^[ -~]*$' }
    access_token:
      name: access_token
      in: query
      description: The token, for clients that can't set `Authorization`. Proxies may log URLs, so prefer the header.
      schema: { type: string, pattern: '^[^\x00]*$' }
    copies:
      name: copies
      in: query
      description: |
        The minimum number of voters that must have the message on disk before the 201. If fewer are available, the
        write fails with 503 before it is proposed. If the cluster has fewer voters that store messages, it fails with
        422. A higher `--min-copies` takes precedence.
      schema: { type: integer, minimum: 1, maximum: 65535 }
    ifLast:
      name: ifLast
      in: query
      description: |
        Store the messages only if the recipient's last message has this ID, or with 0, if it has none. The last message
        is the one that `GET /messages?recipient=R&order=desc&limit=1` returns. Otherwise, the response is 409.
        A retry with the idempotency key of a stored send gets its 201 again.

        All messages must have the same recipient, and no `deliver`. The token also needs `read:RECIPIENT`. A gateway
        refuses the parameter.
      schema: { type: integer, format: int64, minimum: 0 }
    textSender:
      name: sender
      in: query
      description: The sender. Together with `recipient`, it makes the body the content.
      schema: { $ref: '#/components/schemas/Party' }
    textRecipient:
      name: recipient
      in: query
      description: The recipient. Together with `sender`, it makes the body the content.
      schema: { $ref: '#/components/schemas/Party' }
    content:
      name: content
      in: query
      description: With `json`, the `content` of a JSON message is the value itself instead of a string with its text.
      schema: { type: string, enum: [string, json] }
    preview:
      name: preview
      in: query
      description: |
        Return at most this many bytes of each `content`, always as a string. A shortened message has `contentBytes`.
        Streams don't accept it.
      schema: { type: integer, minimum: 1, maximum: 65536 }
    contains:
      name: contains
      in: query
      description: |
        Only messages whose `content` has this text of 1 to 256 bytes. Case is ignored, accents are not, and there are
        no patterns. JSON content is searched as its compact text, with its escapes decoded. The scanned bytes count
        toward the token's rate. It can't be combined with `wait`, a stream, `consumer` or `via`, and a gateway refuses
        it. A search reports no gaps: it responds with 410 only if `after` is beyond the end of the log.

        Texts are compared by Unicode's case folding and NFKC, so `Straße` finds `STRASSE`. `ı` counts as `i`, and curly
        quotes as straight ones. Text content that begins with `{` or `[` is searched both as JSON and as it is.
      schema: { type: string, minLength: 1, maxLength: 256, pattern: '^[^\x00]*$' }
    textDeliver:
      name: deliver
      in: query
      description: The `deliver` field for a raw body.
      schema: { type: string, pattern: '^[^\x00]*$' }
    textAttribute:
      name: attribute
      in: query
      description: An attribute for a raw body, as `name=value`. Repeat the parameter for each attribute.
      schema: { type: array, maxItems: 32, items: { type: string, pattern: '^[^=\x00]+=[^\x00]*$' } }
    textGroup:
      name: group
      in: query
      description: The `group` field for a raw body.
      schema: { $ref: '#/components/schemas/Party' }
    textPriority:
      name: priority
      in: query
      description: The `priority` field for a raw body.
      schema: { type: integer, minimum: 0, maximum: 9 }
    textExpires:
      name: expires
      in: query
      description: When the message expires, as a duration or a time. Requires `sender` and `recipient` in the URL.
      schema: { type: string, pattern: '^[0-9][0-9A-Za-z:.+-]*$' }
      example: 10m
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: |
        Identifies the request, so that it can be retried safely. Use 1 to 255 visible ASCII characters or spaces,
        optionally in quotes. A random UUID is recommended.
      schema: { type: string, minLength: 1, maxLength: 255, pattern: '^[!-~]([ -~]*[!-~])?$' }
      example: 6f1c2a52-90f4-4d3c-8f4b-0d0e2b5a7c11
    If-None-Match:
      name: If-None-Match
      in: header
      description: The `ETag` of a cached copy. If it matches, the response is 304.
      schema: { type: string }
    Last-Event-ID:
      name: Last-Event-ID
      in: header
      description: The `id` of the last event received, to resume a stream. Overrides `after`.
      schema: { type: string, pattern: '^([0-9]{1,18}(\.[0-9]{1,18})?)?$' }
      example: '1042'
    since:
      name: since
      in: query
      description: |
        Return only messages with a timestamp at or after this point: a time with its offset, a UTC date, or a duration
        before now (`10m`, `2h`, `7d`). With a future time, earlier messages are skipped even if they arrive during a
        long poll or a stream. Cannot be combined with `after`.
      schema: { type: string }
      example: 10m
    until:
      name: until
      in: query
      description: |
        Return only messages with a timestamp before this point, which has the same forms as `since`. Together with
        `before`, the smaller bound applies. `next` has the corresponding `before` once the log has a later entry, and
        otherwise keeps `until` as a fixed time. Cannot be combined with `wait`, `after=latest` or a stream.
      schema: { type: string }
      example: 5m
    wait:
      name: wait
      in: query
      description: |
        How long to wait if there is no message. Up to 60 s is accepted, but the node returns an empty page after at
        most 45 s, before proxies time out, or earlier if it stops or loses its primary. Cannot be combined with
        `before` or `order=desc`. The default is 0.
      schema: { $ref: '#/components/schemas/Wait' }
      example: 20s
    follow:
      name: follow
      in: query
      description: Stream messages as NDJSON, or as SSE if `Accept` requests it. The default is `false`.
      schema: { type: string, enum: ['true', 'false'] }
    positions:
      name: positions
      in: query
      description: |
        With `follow=true`, adds lines such as `{"position":{"through":1042}}`. Resume with `after=1042`, so that the
        deletion of other recipients' messages is not reported as a gap.
      schema: { type: string, enum: ['true', 'false'] }
    pretty:
      name: pretty
      in: query
      description: >-
        Indent the first four levels of a JSON response, unless the node is short of memory. Streams and NDJSON stay
        unchanged, and `next` omits the parameter.
      allowEmptyValue: true
      schema: { type: string }
    lastEventId:
      name: lastEventId
      in: query
      description: For streams, the same as the `Last-Event-ID` header, which takes precedence.
      schema: { type: string, pattern: '^([0-9]{1,18}(\.[0-9]{1,18})?)?$' }
    Prefer:
      name: Prefer
      in: header
      description: With `return=minimal`, the response contains only IDs (RFC 7240).
      schema: { type: string }
      example: return=minimal
    preferKeepAlive:
      name: Prefer
      in: header
      description: |
        With `keep-alive=N`, an idle stream sends a keep-alive every N seconds, from 1 to 3,600. `Preference-Applied`
        confirms the interval. Without that header, it is 15 s.
      schema: { type: string }
      example: keep-alive=2
    recipient:
      name: recipient
      in: query
      description: |
        Return only messages for this recipient. Repeat the parameter for any of up to 100. With `participant`, only the
        size of the URL limits their number, to about 150 short names.
      schema: { type: array, maxItems: 150, items: { $ref: '#/components/schemas/Party' } }
    recipientPrefix:
      name: recipientPrefix
      in: query
      description: Return only messages for recipients that start with these bytes. Can't be combined with `recipient`.
      schema: { $ref: '#/components/schemas/Party' }
    attribute:
      name: attribute
      in: query
      description: |
        Return only messages with this attribute, written as `name=value`. If the parameter is repeated, each named
        attribute must have one of its values.
      schema: { type: array, maxItems: 100, items: { type: string, pattern: '^[^=\x00-\x1f\x7f-\x9f]+=[^\x00]*$' } }
    sender:
      name: sender
      in: query
      description: Return only messages from this sender.
      schema: { $ref: '#/components/schemas/Party' }
    participant:
      name: participant
      in: query
      description: |
        Return only messages from or to this name. With two names, return those between them, in both directions.
        With one name, `recipient` or `recipientPrefix` adds all messages to those recipients: the result is the union.
        Can't be combined with `sender`. A gateway does not support it.

        Such a read reports a gap only for messages to a participant or to those recipients. What a retention rule with
        `maxMessages: 1` removes is no gap for it, unless the rule covers a participant's own name.
      schema: { type: array, maxItems: 2, items: { $ref: '#/components/schemas/Party' } }
    after:
      name: after
      in: query
      description: |
        Return only messages with a higher ID. `latest` skips all existing messages: a list returns an empty page whose
        `next` starts after the last ID. `latest` cannot be combined with `before` or `order=desc`.
      schema: { type: string }
      example: latest
    before:
      name: before
      in: query
      description: >-
        Return only messages with a lower ID. Must be greater than `after`. In a list of messages, a recent Unix time
        that is far above the last ID gets 400: use `until`.
      schema: { type: integer, format: int64, minimum: 1 }
    order:
      name: order
      in: query
      description: Use `asc` (the default) for the oldest messages first, or `desc` for the newest first.
      schema: { type: string, enum: [asc, desc] }
    limit:
      name: limit
      in: query
      description: The maximum number of messages in the response. The default is 100.
      schema: { type: integer, minimum: 1, maximum: 1000 }
    consistency:
      name: consistency
      in: query
      description: |
        A `linearizable` read includes every message acknowledged before it started, and requires a primary that can
        reach a majority. A `stale` read returns immediately with what this node has applied; a witness returns what the
        primary has applied. The default is `linearizable`. For a stream, it applies to the start.
      schema: { type: string, enum: [linearizable, stale] }
    min_id:
      name: min_id
      in: query
      description: |
        Wait until the node has applied this ID, for example to read your own write. The request fails with 503 if that
        takes longer than `--hold`.
      schema: { type: integer, format: int64, minimum: 0 }
    skip_gaps:
      name: skip_gaps
      in: query
      description: |
        Don't fail with 410 if retention has removed messages after `after`. A `next` link has it while a list that began
        at the oldest message passes the messages that have outlived their neighbours.
      schema: { type: boolean }
    id:
      name: id
      in: path
      required: true
      description: The message ID. A value that is not a number fails with 400.
      schema: { type: integer, format: int64, minimum: 0 }
    consoleFile:
      name: file
      in: path
      required: true
      description: The file's name.
      schema: { type: string, pattern: '^[^\x00]*$' }
      example: main.js
    name:
      name: name
      in: path
      required: true
      description: The last part of a problem's `type`, or the name of a problem in `/status`.
      schema: { type: string }
      example: no-primary
    consumerName:
      name: name
      in: path
      required: true
      description: The consumer's name. Write a slash as `%2F`.
      schema: { $ref: '#/components/schemas/Party' }
      example: jobs
    consumer:
      name: consumer
      in: query
      description: Use this consumer's filter, and start at its position. The position does not move.
      schema: { $ref: '#/components/schemas/Party' }
    via:
      name: via
      in: query
      description: |
        Set in the links of a consumer's page. While that consumer exists, its current filter applies instead of the
        link's. Messages that the reader has passed before a change of the filter are not replayed.
      schema: { $ref: '#/components/schemas/Party' }
    scheduledRecipient:
      name: recipient
      in: query
      description: Only messages for this recipient.
      schema: { $ref: '#/components/schemas/Party' }
    scheduledSender:
      name: sender
      in: query
      description: Only messages from this sender.
      schema: { $ref: '#/components/schemas/Party' }
    hookName:
      name: name
      in: path
      required: true
      description: The name of the hook. Write a slash as `%2F`.
      schema: { $ref: '#/components/schemas/Party' }
      example: github
    onlyHooks:
      name: only
      in: query
      description: With `rejecting`, only the hooks whose latest request was rejected.
      schema: { type: string, enum: [rejecting] }
    textHeader:
      name: header
      in: query
      description: |
        A request header that a raw body keeps as an attribute, with its name in lower case. Repeat the parameter for
        each header. `Authorization`, `Cookie`, `Tandem-*` and hop-by-hop headers are refused. A value that is not UTF-8
        gets 422.
      schema: { type: array, maxItems: 16, items: { type: string, pattern: '^[A-Za-z0-9-]{1,64}$' } }
    recurringName:
      name: name
      in: path
      required: true
      description: The name of the recurring message. Write a slash as `%2F`.
      schema: { $ref: '#/components/schemas/Party' }
      example: report
    recurringFrom:
      name: from
      in: query
      description: Show the planned times after this one instead of the next ones, for example around a clock change.
      schema: { type: string, format: date-time }
    scheduledNumber:
      name: id
      in: path
      required: true
      description: The `scheduled` number.
      schema: { type: integer, format: int64, minimum: 0 }
    prefix:
      name: prefix
      in: query
      description: Return only names that start with this text.
      schema: { type: string, pattern: '^[^\x00]*$' }
    ruleName:
      name: name
      in: path
      required: true
      description: The rule's name. Write a slash as `%2F`.
      schema: { $ref: '#/components/schemas/Party' }
      example: jobs
    recipientLimit:
      name: limit
      in: query
      description: The maximum number of recipients in the response. The default is 100.
      schema: { type: integer, minimum: 1, maximum: 1000 }
    policyConsistency:
      name: consistency
      in: query
      description: A `linearizable` read requires a primary. The default is `stale`.
      schema: { type: string, enum: [linearizable, stale] }
    listConsistency:
      name: consistency
      in: query
      description: A `stale` read returns what this node has applied, and needs no primary. The default is `linearizable`.
      schema: { type: string, enum: [linearizable, stale] }
    afterName:
      name: after
      in: query
      description: Return only names that sort after this one.
      schema: { type: string }
    afterNumber:
      name: after
      in: query
      description: Return only items with a higher ID or number.
      schema: { type: integer, format: int64, minimum: 0 }
    state:
      name: state
      in: query
      description: Return only messages in this state.
      schema: { type: string, enum: [leased, waiting, dead] }
    memberName:
      name: id
      in: path
      required: true
      description: The member's name.
      schema: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
      example: d
    incarnation:
      name: incarnation
      in: query
      description: The member's expected incarnation. A mismatch fails with 409.
      schema: { type: string, pattern: '^[0-9a-fA-F]{16}$' }
    verbose:
      name: verbose
      in: query
      description: List each check, even if all pass.
      allowEmptyValue: true
      schema: { type: string }
    excludeFromLivez:
      name: exclude
      in: query
      description: A check to skip. Can be repeated.
      schema: { type: array, items: { type: string, enum: [process] } }
      explode: true
    excludeFromReadyz:
      name: exclude
      in: query
      description: A check to skip. Can be repeated.
      schema: { type: array, items: { type: string, enum: [running, formed, whole, indexed, leader, caught-up] } }
      explode: true

  requestBodies:
    Peer:
      description: |
        Requests and replies carry the base64 CRC-32C of their body in `Content-Digest` (RFC 9530).
      required: true
      content:
        application/json:
          schema: { type: object }

  headers:
    Content-Digest:
      description: The CRC-32C of the content (RFC 9530).
      schema: { type: string, pattern: '^crc32c=:[A-Za-z0-9+/]{6}==:$' }
      example: 'crc32c=:ipE2qg==:'
    ETag:
      description: The message's entity tag, for use in `If-None-Match`.
      schema: { type: string }
      example: '"019ab1f3c2580000"'
    Idempotency-Replayed:
      description: Earlier requests have stored all of these messages under their keys, so nothing was new.
      schema: { type: string, enum: ['true'] }
    Last-Event-ID:
      description: The position at which a stream starts. Resume from it if the stream ends before the first message.
      schema: { type: string }
      example: '1042'
    X-Accel-Buffering:
      description: Disables response buffering in proxies such as nginx.
      schema: { type: string }
      example: 'no'
    Location:
      description: |
        The URL of the stored message or batch, or the target of a redirect. For a batch whose IDs are not consecutive,
        it is that of the first message.
      schema: { type: string }
      example: /messages/1042
    Durability:
      description: |
        The number of voters that have synced the write to disk. A gateway reports `replicated`: a majority of the
        partition's NATS servers has the write, but not necessarily on disk.
      schema: { type: string }
      example: fsync; copies=2
    Preference-Applied:
      description: The preference from `Prefer` that the server applied.
      schema: { type: string }
      example: return=minimal
    Primary:
      description: The primary to which the request was forwarded, or to which the client should send it.
      schema: { type: string, format: uri }
      example: http://127.0.0.1:12345
    Link:
      description: |
        Pagination links (RFC 8288). The `next` link equals `next` in the body. A JSON page omits that link if `more` is
        false, and the header if the request's URL and headers leave no space for it. Without space, an NDJSON page fails with 431.
      schema: { type: string }
      example: </messages?recipient=bob&after=1043>; rel="next"
    Consistency:
      description: |
        The consistency of the read. Lists and single messages are `linearizable` or `stale`. `stale` includes the
        node's applied index and the milliseconds since it last heard from a primary. Streams are `prefix`: they deliver
        committed messages in order, as this node receives them. All reads from a gateway are `prefix`.
      schema: { type: string }
      example: stale; applied=1042; age=12
    Cache-Control:
      description: |
        A single message is `private, no-cache`: it can expire or be deleted, so caches must revalidate it. This
        specification, the problem pages and the console's files are `no-cache`. Streams are `no-store, no-transform`,
        so that a compressing proxy does not hold their events back. Other responses are `no-store`.
      schema: { type: string }
      example: no-store
    Content-Security-Policy:
      description: Prevents the page from loading external resources.
      schema: { type: string }
    Vary:
      description: The request headers that affect the response.
      schema: { type: string }
      example: Accept
    Allow:
      description: The methods that the resource supports.
      schema: { type: string }
      example: POST, GET, HEAD, OPTIONS
    Accept:
      description: The supported media types of the request body.
      schema: { type: string }
      example: application/json
    Accept-Encoding:
      description: The supported encodings, if the request's `Content-Encoding` was rejected.
      schema: { type: string }
      example: identity
    Retry-After:
      description: The number of seconds to wait before retrying.
      schema: { type: integer }
      example: 1

  # An optional array or map of a request has x-nullable. Otherwise, Java clients send an empty one if it is not set.
  schemas:
    Party:
      type: string
      minLength: 1
      maxLength: 256
      description: 1 to 256 bytes of UTF-8 without control characters. In a query, it can't start with an unescaped `+`.
      examples: [alice]
    Draft:
      type: object
      description: A message to send. The server assigns its ID and timestamp.
      required: [sender, recipient, content]
      properties:
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content:
          $ref: '#/components/schemas/Content'
          description: |
            Any UTF-8 text or JSON value, up to `--max-message` (default 1 MiB) and 56 levels of nesting. A JSON value
            is stored without white space, and is otherwise unchanged.
        contentBytes: { $ref: '#/components/schemas/ContentBytes' }
        contentType:
          type: [string, 'null']
          description: With `application/json`, a string in `content` is parsed as JSON. No other type is accepted.
          pattern: '^application/json$'
        attributes:
          type: [object, 'null']
          maxProperties: 32
          additionalProperties: { type: string }
          description: Metadata, up to 8 KiB in total. Names follow the rules of `Party`.
        group:
          anyOf: [{ $ref: '#/components/schemas/Party' }, { type: 'null' }]
          description: |
            A key such as a customer or an order. An ordered consumer keeps the order within each group, and other
            consumers let groups take turns.
        priority:
          type: integer
          minimum: 0
          maximum: 9
          description: Consumers deliver higher priorities first. The default is 4.
        deliver:
          type: [string, 'null']
          description: |
            Schedules the message: a delay such as `10m`, or a time with its offset, at most 365 days ahead. Set it in
            all messages of a request or in none.
        expires:
          type: [string, 'null']
          description: |
            A time to live, such as `10m`, `2h` or `7d`, or a time with its offset. An expired message is not delivered.
            It uses disk space until compaction reaches it.
          examples: [10m]
        key:
          type: [string, 'null']
          minLength: 1
          maxLength: 255
          pattern: '^[ -~]+$'
          description: |
            Means the same as sending this message alone with that `Idempotency-Key`. All messages of a request have a
            different one, or none has one. It is rejected with `deliver`, in an ack's `send`, in recurring messages,
            and on gateways. Responses omit it.
    Message:
      type: object
      required: [id, sender, recipient, content, timestamp, hlc]
      properties:
        id:
          type: integer
          format: int64
          minimum: 1
          description: |
            The message's index in the replicated log, which orders all messages. IDs increase, and gaps are normal. An
            ID is not assigned again if its message is lost: a restore, a salvage or a forced promotion skips far ahead.
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content:
          type: string
          description: The text, or the compact text of a JSON value.
        contentBytes: { $ref: '#/components/schemas/ContentBytes' }
        contentType:
          type: string
          description: '`application/json` if the content is a JSON value. Omitted for text.'
        attributes:
          type: object
          additionalProperties: { type: string }
          description: The sender's metadata. Omitted if there is none.
        group: { type: string, description: The message's group. Omitted if there is none. }
        priority: { type: integer, minimum: 0, maximum: 9, description: Omitted if the sender set none. }
        scheduled:
          type: integer
          format: int64
          description: The ID that the sender got, if the message was scheduled or has returned from `deadTo`.
        recurring: { $ref: '#/components/schemas/Occurrence' }
        dead: { $ref: '#/components/schemas/DeadLetter' }
        timestamp:
          type: string
          format: date-time
          pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$'
          description: When the primary accepted the message, in UTC. Timestamps never decrease in ID order.
        hlc:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: The hybrid logical clock value from which `timestamp` is derived. Sorts correctly as text.
        expires:
          type: string
          format: date-time
          description: When the message stops being delivered. Omitted if it does not expire.
    Content:
      description: Text, or any JSON value other than null.
    ContentBytes:
      type: integer
      format: int64
      readOnly: true
      description: The size of the whole content. Only in a response, and only if `preview` has shortened the content.
    DeadLetter:
      type: object
      description: The origin of a message that a consumer moved to its `deadTo` recipient.
      required: [consumer, id, recipient, attempts]
      properties:
        consumer: { $ref: '#/components/schemas/Party' }
        id: { type: integer, format: int64, minimum: 1, description: The ID of the original message. }
        recipient: { $ref: '#/components/schemas/Party' }
        attempts: { type: integer, minimum: 0 }
        reason:
          type: string
          description: >-
            Why the last attempt failed. Omitted unless the token has `read` without a name, or `receive` for the
            recipient of the copy or of the original.
        scheduled: { type: integer, format: int64, description: The `scheduled` of the original message. }
    EmbeddedMessage:
      type: object
      description: |
        A `Message` whose JSON content may be the value itself. It is in deliveries, and in reads with `content=json`.
        Other reads return the content as a string.
      required: [id, sender, recipient, content, timestamp, hlc]
      properties:
        id: { type: integer, format: int64, minimum: 1 }
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content:
          $ref: '#/components/schemas/Content'
          description: The text, or the JSON value itself.
        contentBytes: { $ref: '#/components/schemas/ContentBytes' }
        contentType: { type: string }
        attributes: { type: object, additionalProperties: { type: string } }
        group: { type: string }
        priority: { type: integer, minimum: 0, maximum: 9 }
        scheduled: { type: integer, format: int64 }
        recurring: { $ref: '#/components/schemas/Occurrence' }
        dead: { $ref: '#/components/schemas/DeadLetter' }
        timestamp: { type: string, format: date-time }
        hlc: { type: string, pattern: '^[0-9a-f]{16}$' }
        expires: { type: string, format: date-time }
    MessageID:
      type: object
      required: [id]
      properties:
        id: { type: integer, format: int64, minimum: 1 }
    Receipt:
      type: object
      description: |
        The result of sending a message. A stored message has `id` and, without `Prefer: return=minimal`, the other
        fields of `Message`. A message with `deliver` has only `scheduled` and `due`.
      properties:
        id: { type: integer, format: int64, minimum: 1 }
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content: { type: string }
        contentType: { type: string }
        attributes: { type: object, additionalProperties: { type: string } }
        group: { type: string }
        priority: { type: integer, minimum: 0, maximum: 9 }
        timestamp: { type: string, format: date-time }
        hlc: { type: string }
        expires: { type: string, format: date-time }
        scheduled: { type: integer, format: int64, description: The number by which to cancel or recognize the message. }
        due: { type: string, format: date-time }
    MessageList:
      type: object
      required: [messages, next, more]
      properties:
        messages:
          type: array
          items: { $ref: '#/components/schemas/EmbeddedMessage' }
        next:
          type: string
          format: uri-reference
          description: The next page, also when `more` is false. It starts after the last id that the node scanned.
        more:
          type: boolean
          description: Whether more messages may be available now.
        gap: { $ref: '#/components/schemas/Gap' }
    Gap:
      type: object
      description: Only with `consumer`. Retention may have removed unread messages, and no ack has passed them yet.
      required: [through]
      properties:
        through: { type: integer, format: int64, description: The last ID that may be missing from this page. }
    ConversationList:
      type: object
      required: [conversations, position, next, more]
      properties:
        conversations: { type: array, items: { $ref: '#/components/schemas/Conversation' } }
        position:
          type: integer
          format: int64
          description: The page reflects the messages up to this ID. A stream with this `after` has all later ones.
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean, description: Whether there may be more conversations. }
    Conversation:
      type: object
      required: [name, latest, seen, unread, unreadIsLowerBound]
      properties:
        name: { type: string, description: The partner or the room. }
        latest: { $ref: '#/components/schemas/EmbeddedMessage' }
        seen: { type: integer, format: int64, description: The ID in the latest read marker; 0 if there is none. }
        unread:
          type: integer
          format: int64
          maximum: 99
          description: The number of matching messages from others after `seen`.
        unreadIsLowerBound: { type: boolean, description: Whether there may be more unread messages. }
    RecipientList:
      type: object
      required: [recipients, position, next, more]
      properties:
        recipients: { type: array, items: { $ref: '#/components/schemas/ListedRecipient' } }
        position:
          type: integer
          format: int64
          description: The page reflects the messages up to this ID. A stream with this `after` has all later ones.
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean, description: Whether there may be more recipients. }
    ListedRecipient:
      type: object
      required: [name, latest]
      properties:
        name: { type: string, description: The recipient. }
        latest: { $ref: '#/components/schemas/EmbeddedMessage' }
    Duration:
      type: string
      description: |
        One or more numbers with the units `d`, `h`, `m`, `s` and `ms`, larger units first. It must be a whole number of
        milliseconds, and at most ten years. Responses use a single unit, so `1h30m` is returned as `90m`.
      pattern: '^([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5}$'
      examples: [30s, 1.5s, 1h30m]
    Wait:
      type: string
      description: A duration such as `20s`, or a number of seconds without a unit.
      pattern: '^([0-9]{1,12}(\.[0-9]{1,9})?|([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5})$'
      examples: [20s, 1.5s]
    Rate:
      type: string
      description: |
        The most leases within any period: a count from 1 to 1,000,000, a slash, and a unit or a duration of at most 30
        days. A failover may allow one extra burst of that count.
      pattern: '^[0-9]{1,7}/(ms|s|m|h|d|([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5})$'
      examples: [10/s, 500/h, 100/5m]
    Position:
      description: A message ID, or the string `latest`.
    Leases:
      type: array
      x-nullable: true
      description: The `lease` values of deliveries.
      minItems: 1
      maxItems: 1000
      items: { type: string }
    ConsumerSettings:
      type: object
      additionalProperties: false
      properties:
        recipient: { $ref: '#/components/schemas/Party', description: Only messages for this recipient. }
        recipients: { $ref: '#/components/schemas/Recipients' }
        recipientPrefix:
          $ref: '#/components/schemas/Party'
          description: Only messages for recipients that start with these bytes, instead of `recipient`.
        sender: { $ref: '#/components/schemas/Party', description: Only messages from this sender. }
        match: { $ref: '#/components/schemas/Match' }
        after: { $ref: '#/components/schemas/Position', description: The initial position. The default is 0. }
        lease:
          $ref: '#/components/schemas/Duration'
          description: 'The duration of a lease, up to `12h`. The default is `30s`.'
        attempts:
          type: integer
          minimum: 0
          maximum: 1000000
          description: 'A message is dead after this many failed attempts. The default is 10, and 0 means no limit.'
        backoff:
          type: array
          x-nullable: true
          items: { $ref: '#/components/schemas/Duration' }
          maxItems: 32
          description: 'The delays before retries. The last one repeats. The default is 1s, 10s, 1m, 10m, 1h.'
        maxLeased: { type: integer, minimum: 1, maximum: 100000, description: 'The default is 1000, or 8 with `push`.' }
        maxLeasedPerGroup: { type: integer, minimum: 1, maximum: 100000, description: The default is no limit. }
        ordered:
          type: boolean
          description: Deliver a message only after the previous one of its group is handled or dead.
        maxBatchPerGroup:
          type: integer
          minimum: 2
          maximum: 1000
          description: With `ordered`, one lease may take this many consecutive messages of a group. Not with `push`.
        delay:
          $ref: '#/components/schemas/Duration'
          description: Lease a message only this long after it was stored, up to 12 hours.
        timeout:
          $ref: '#/components/schemas/Duration'
          description: >-
            An attempt fails after this time, from `1s` to `365d`. No lease or extension lasts longer. After it, the
            worker's requests get 409, and the retry waits for the end of the lease.
        collapse:
          type: boolean
          description: >-
            Deliver only the latest of a group's unread messages, and count the others as `collapsed`. It waits for
            the group's running job, and replaces one that waits for a retry. Messages without
            a group are never collapsed. Not with `maxBatchPerGroup`.
        rate:
          $ref: '#/components/schemas/Rate'
          description: The limit on new leases for all workers together, including retries. The default is no limit.
        ratePerGroup:
          $ref: '#/components/schemas/Rate'
          description: The same for each group. The messages without a group form one group.
        keep:
          type: boolean
          description: >-
            Protect unhandled and dead messages from retention limits, unless those have `whenFull: drop`. A cluster
            can have 20,000 consumers with `keep`, and 1,000 with `push`.
        removeHandled:
          $ref: '#/components/schemas/Duration'
          description: >-
            Remove a message that the consumer has handled once it is this old and no consumer needs it, from `0s` to
            `3650d`. It sets `keep`, and requires `recipient`, `recipients` or `recipientPrefix`. A retention rule for
            the recipient overrides it. By default, handled messages stay.
        maxMessages:
          type: integer
          minimum: 1
          maximum: 2147483647
          description: >-
            Refuse senders with 507 `recipient-full` while this many jobs are unread, leased, waiting or dead. It sets
            `keep`, and requires `recipient`, `recipients` or `recipientPrefix`.
        maxBytes:
          type: integer
          format: int64
          minimum: 1024
          description: Like `maxMessages`, for the size of those jobs. Bytes, or a size such as `1GiB`. At least `1KiB`.
        paused: { type: boolean, description: Lease and push nothing. }
        deadTo:
          $ref: '#/components/schemas/Party'
          description: >-
            Send dead letters to this recipient instead of listing them. With `keep`, the retention policy spares them.
        labels: { type: object, x-nullable: true, additionalProperties: { type: string }, description: Metadata of up to 8 KiB. }
        push: { $ref: '#/components/schemas/Push' }
        name: { type: string, readOnly: true }
        unread: { type: integer, format: int64, readOnly: true }
        pushCredentials: { type: object, readOnly: true }
        draining: { type: boolean, readOnly: true }
        unreadIsLowerBound: { type: boolean, readOnly: true }
        backlog: { type: integer, format: int64, readOnly: true }
        backlogAgeSeconds: { type: integer, format: int64, readOnly: true }
        leased: { type: integer, format: int64, readOnly: true }
        waiting: { type: integer, format: int64, readOnly: true }
        dead: { type: integer, format: int64, readOnly: true }
        gap: { type: boolean, readOnly: true }
        totals: { $ref: '#/components/schemas/Totals', readOnly: true }
        attention: { $ref: '#/components/schemas/Attention', readOnly: true }
    Recipients:
      type: array
      x-nullable: true
      description: Only messages for any of these recipients, instead of `recipient`.
      minItems: 1
      maxItems: 100
      items: { $ref: '#/components/schemas/Party' }
    Match:
      type: object
      x-nullable: true
      description: Only messages in which each named attribute has one of the given values. At most 100 values in all.
      maxProperties: 32
      additionalProperties:
        description: A string, or an array of strings.
    ConsumerRecipients:
      type: object
      properties:
        recipient: { $ref: '#/components/schemas/Party' }
        recipients: { $ref: '#/components/schemas/Recipients' }
        recipientPrefix: { $ref: '#/components/schemas/Party' }
        sender: { $ref: '#/components/schemas/Party' }
    GroupList:
      type: object
      required: [total, groups]
      properties:
        total:
          { type: integer, format: int64, minimum: 0, description: The number of groups that are known to have work. }
        groups:
          type: array
          items:
            type: object
            required: [group, leased, waiting, unread]
            properties:
              group: { type: [string, 'null'], description: Null stands for the messages without a group. }
              leased: { type: integer, format: int64, minimum: 0 }
              waiting: { type: integer, format: int64, minimum: 0 }
              unread: { type: integer, format: int64, minimum: 0, description: Counted for the 200 oldest backlogs. }
    ConsumerPatch:
      type: object
      description: Any fields of `ConsumerSettings` except `after`, each with a new value or `null`.
      additionalProperties: true
      properties:
        recipient: { anyOf: [{ $ref: '#/components/schemas/Party' }, { type: 'null' }] }
        recipients: { anyOf: [{ $ref: '#/components/schemas/Recipients' }, { type: 'null' }] }
        recipientPrefix: { anyOf: [{ $ref: '#/components/schemas/Party' }, { type: 'null' }] }
        sender: { anyOf: [{ $ref: '#/components/schemas/Party' }, { type: 'null' }] }
        match: { anyOf: [{ $ref: '#/components/schemas/Match' }, { type: 'null' }] }
        lease: { anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }] }
        attempts: { type: [integer, 'null'], minimum: 0, maximum: 1000000 }
        backoff: { type: [array, 'null'], items: { $ref: '#/components/schemas/Duration' }, maxItems: 32 }
        maxLeased: { type: [integer, 'null'], minimum: 1, maximum: 100000 }
        maxLeasedPerGroup: { type: [integer, 'null'], minimum: 1, maximum: 100000 }
        ordered: { type: [boolean, 'null'] }
        maxBatchPerGroup: { type: [integer, 'null'], minimum: 2, maximum: 1000 }
        delay: { anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }] }
        timeout: { anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }] }
        collapse: { type: [boolean, 'null'] }
        rate: { anyOf: [{ $ref: '#/components/schemas/Rate' }, { type: 'null' }] }
        ratePerGroup: { anyOf: [{ $ref: '#/components/schemas/Rate' }, { type: 'null' }] }
        keep: { type: [boolean, 'null'] }
        removeHandled: { anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }] }
        maxMessages: { type: [integer, 'null'], minimum: 1, maximum: 2147483647 }
        maxBytes:
          type: [integer, 'null']
          format: int64
          minimum: 1024
        paused: { type: [boolean, 'null'] }
        deadTo: { anyOf: [{ $ref: '#/components/schemas/Party' }, { type: 'null' }] }
        labels: { type: [object, 'null'], additionalProperties: { type: [string, 'null'] } }
        push: { anyOf: [{ $ref: '#/components/schemas/PushPatch' }, { type: 'null' }] }
    PushPatch:
      type: object
      description: |
        Any settings of `Push`. A consumer without `push` needs `url`, and `secrets` or `headers`. Null restores the
        default of `headers`, `body` and `rate`.
      additionalProperties: true
      properties:
        url: { type: string }
        headers: { type: [object, 'null'], maxProperties: 16, additionalProperties: { type: string } }
        body: { type: [string, 'null'], enum: [message, content, null] }
        rate: { type: [integer, 'null'], minimum: 1, maximum: 10000 }
        secrets: { type: array, x-nullable: true, maxItems: 2, items: { type: string, pattern: '^whsec_' } }
    Push:
      type: object
      required: [url]
      properties:
        url:
          type: string
          description: |
            Its origin must be allowed with `--push-to`. `user:password@` becomes the header `Authorization`, and is not
            returned.
        headers:
          type: object
          x-nullable: true
          maxProperties: 16
          additionalProperties: { type: string }
          description: |
            Fixed request headers, up to 8 KiB. Never returned. They replace all current ones; omit them to keep those.
            `headers` or `secrets` is required.
        body:
          type: string
          x-extensible-enum: [message, content]
          description: |
            The message in JSON (the default), or its bare content. Bare content has the media type `application/json`
            if it is a JSON value, and otherwise that of its attribute `content-type`, or `text/plain`.
        rate: { type: integer, minimum: 1, maximum: 10000, description: The maximum number of requests in any second. }
        lastSuccess: { $ref: '#/components/schemas/PushAttempt' }
        lastFailure: { $ref: '#/components/schemas/PushAttempt' }
        secrets:
          type: array
          x-nullable: true
          maxItems: 2
          items: { type: string, pattern: '^whsec_' }
          description: Signing secrets. Never returned. Omit them to keep the current ones. `[]` removes them.
    ConsumerInfo:
      type: object
      required: [name, after, lease, attempts, backoff, maxLeased, ordered, keep, paused, leased, waiting, dead, gap]
      properties:
        name: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        recipients: { $ref: '#/components/schemas/Recipients' }
        recipientPrefix: { $ref: '#/components/schemas/Party' }
        sender: { $ref: '#/components/schemas/Party' }
        match: { $ref: '#/components/schemas/Match' }
        after: { type: integer, format: int64, minimum: 0, description: Messages up to this ID are handled or open. }
        lease: { $ref: '#/components/schemas/Duration' }
        attempts: { type: integer, minimum: 0, maximum: 1000000 }
        backoff: { type: array, items: { $ref: '#/components/schemas/Duration' }, maxItems: 32 }
        maxLeased: { type: integer, minimum: 1, maximum: 100000 }
        maxLeasedPerGroup: { type: integer, minimum: 1, maximum: 100000 }
        ordered: { type: boolean }
        maxBatchPerGroup: { type: integer, minimum: 2, maximum: 1000 }
        delay: { $ref: '#/components/schemas/Duration' }
        timeout: { $ref: '#/components/schemas/Duration' }
        collapse: { type: boolean }
        rate: { $ref: '#/components/schemas/Rate' }
        ratePerGroup: { $ref: '#/components/schemas/Rate' }
        keep: { type: boolean }
        removeHandled: { $ref: '#/components/schemas/Duration' }
        maxMessages: { type: integer, format: int64 }
        maxBytes: { type: integer, format: int64 }
        paused: { type: boolean }
        deadTo: { $ref: '#/components/schemas/Party' }
        labels: { type: object, additionalProperties: { type: string } }
        push: { $ref: '#/components/schemas/Push' }
        unread:
          type: integer
          format: int64
          minimum: 0
          description: 'Messages that were never leased, counted up to 100,000. Only in responses to `GET`.'
        draining:
          type: boolean
          description: Present if `POST /changes` has replaced the consumer, so that it gets no new messages.
        pushCredentials:
          type: object
          description: What a push has besides its URL. Only `GET /consumers` returns it, to `admin`.
          properties:
            headers: { type: array, items: { type: string }, description: The names in lower case. }
            secrets: { type: integer, description: The number of signing secrets. }
        unreadIsLowerBound:
          type: boolean
          description: >-
            Present if the count reached 100,000, or ran out of time. `unread` and `backlog` may then be too low. In
            the second case, `backlogAgeSeconds` may be too high.
        backlog:
          type: integer
          format: int64
          minimum: 0
          description: '`unread` plus `waiting`. Only in responses to `GET`.'
        backlogAgeSeconds:
          type: integer
          format: int64
          minimum: 0
          description: >-
            How long the oldest message of the backlog has been available: since it was stored, or since its retry
            became due. Only in responses to `GET`.
        leased: { type: integer, format: int64, minimum: 0 }
        waiting: { type: integer, format: int64, minimum: 0, description: Messages that wait for a retry. }
        dead: { type: integer, format: int64, minimum: 0 }
        gap: { type: boolean, description: Retention may have removed unhandled messages since the last ack or seek. }
        totals: { $ref: '#/components/schemas/Totals' }
        attention:
          $ref: '#/components/schemas/Attention'
          description: Only in responses to `GET`. Only `/backlogs` and the activity report `failing` and `growing`.
    Totals:
      type: object
      description: |
        The messages that left the consumer without an ack. Only in responses to `GET`, for a consumer that has `keep`
        or a total above 0. Without `keep` or `push`, the totals are incomplete until the first lease: if a retention
        limit removes messages before then, `gap` becomes true, but `dropped` does not count them. Counting starts
        once every node supports it. `moved` and `movedLost` appear after the first move.

        The totals can be too low in these cases:

        - Counting the `skipped` messages takes more than half of `--request-timeout`, or jobs arrive or are deleted
          during that count. Conversely, a job that is leased and acknowledged during it still counts as `skipped`.
          One that compaction removes during it can count as both `skipped` and `dropped`.
        - A consumer without `keep` changes while compaction scans its messages.
        - `movedLost` covers about the latest 100,000 unhandled copies in the cluster, and fewer if the queues have long
          names.
      required: [expired, expiredDead, deleted, dropped, discarded, skipped, collapsed]
      properties:
        expired: { type: integer, format: int64, minimum: 0, description: Reached their own expiry. }
        expiredDead: { type: integer, format: int64, minimum: 0, description: The dead letters among `expired`. }
        deleted: { type: integer, format: int64, minimum: 0, description: Deleted or unscheduled by a client. }
        dropped: { type: integer, format: int64, minimum: 0, description: Removed by a limit or a filling disk. }
        discarded: { type: integer, format: int64, minimum: 0, description: Dead letters that a client discarded. }
        skipped: { type: integer, format: int64, minimum: 0, description: 'Passed by a seek, a purge or a new filter.' }
        collapsed: { type: integer, format: int64, minimum: 0, description: Replaced by a later message of the group. }
        moved: { type: integer, format: int64, minimum: 0, description: Moved to `deadTo` or by a move task. }
        movedLost:
          type: integer
          format: int64
          minimum: 0
          description: Those among `moved` whose copy in `deadTo` expired or was removed before any consumer handled it.
    ConsumerList:
      type: object
      required: [consumers, next, more]
      properties:
        consumers: { type: array, items: { $ref: '#/components/schemas/ConsumerInfo' } }
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    Attention:
      type: array
      x-nullable: true
      description: |
        Why an operator should look at the consumer, most urgent first.

        - `dropped`: a limit or a filling disk has removed unhandled messages in the last 24 hours.
        - `blocked`: it gets no new messages, because too many are open.
        - `failing`: failed messages wait for a retry, and the last minute had no more successes than failures.
        - `expired`: a dead letter has expired in the last 24 hours.
        - `dead`: it has dead letters.
        - `gap`: it has `keep`, and retention may have removed unhandled messages.
        - `hung`: an attempt has run for 30 minutes, and the consumer has no `timeout`.
        - `growing`: its backlog is 30 seconds old, and has grown by more than a tenth in about the last minute.
        - `stalled`: its backlog is 5 minutes old.
        - `paused`: it is paused and has a backlog. This replaces `failing`, `growing` and `stalled`.
      items:
        type: string
        x-extensible-enum: [dropped, blocked, failing, expired, dead, gap, hung, growing, stalled, paused]
    Rates:
      type: object
      description: The number of messages in each step of the last five minutes, oldest first.
      required: [end, stepSeconds, leased, acknowledged, failed]
      properties:
        end: { type: string, format: date-time, description: The end of the last step. }
        stepSeconds: { type: integer, minimum: 1 }
        leased: { type: array, items: { type: integer, format: int64, minimum: 0 } }
        acknowledged:
          { type: array, items: { type: integer, format: int64, minimum: 0 }, description: Excludes acks with `through`. }
        failed:
          type: array
          items: { type: integer, format: int64, minimum: 0 }
          description: Nacks, failed pushes, and expired leases. An expired lease counts at the time when it ended.
    Activity:
      type: object
      required: [consumer, attention, failures, rates]
      properties:
        consumer: { $ref: '#/components/schemas/ConsumerInfo' }
        attention: { $ref: '#/components/schemas/Attention' }
        reason: { type: string, description: Why a waiting or dead message has failed. Only with `failing` or `dead`. }
        full:
          type: boolean
          description: Present if the size limit had no space for a job of average size at the latest measurement.
        workers:
          type: object
          required: [waiting, lastSeen]
          properties:
            waiting:
              { type: integer, format: int64, minimum: 0, description: Lease requests that wait for messages now. }
            lastSeen:
              type: [string, 'null']
              format: date-time
              description: The last lease request, ack, nack or release that this primary remembers.
        failures:
          type: array
          description: Up to 100 recent failed attempts, newest first. Those that a retry has overcome are forgotten sooner.
          items: { $ref: '#/components/schemas/FailedAttempt' }
        rates: { $ref: '#/components/schemas/Rates' }
    FailedAttempt:
      type: object
      required: [id, time]
      properties:
        id: { type: integer, format: int64, minimum: 1, description: The message's ID. }
        attempt: { type: integer, minimum: 1, description: Omitted if this primary does not remember the lease. }
        time: { type: string, format: date-time }
        reason: { type: string }
    BacklogList:
      type: object
      required: [totals, complete, backlogs, rates]
      properties:
        totals: { $ref: '#/components/schemas/BacklogTotals' }
        complete:
          type: boolean
          description: |
            False if the result may lack consumers or backlogs: until the first pass ends, if more than 50,000 consumers
            have a backlog, or if the request had no time to visit every consumer.
        backlogs: { type: array, items: { $ref: '#/components/schemas/Backlog' } }
        rates:
          $ref: '#/components/schemas/Rates'
          description: The rates of all consumers that the token can see, whatever the selection.
    BacklogTotals:
      type: object
      description: The sums of the selected consumers.
      required: [consumers, attention, backlog, leased, waiting, dead]
      properties:
        consumers: { type: integer, format: int64, minimum: 0 }
        attention: { type: integer, format: int64, minimum: 0, description: Consumers that need attention. }
        backlog: { type: integer, format: int64, minimum: 0 }
        leased: { type: integer, format: int64, minimum: 0 }
        waiting: { type: integer, format: int64, minimum: 0 }
        dead: { type: integer, format: int64, minimum: 0 }
        scheduled:
          type: integer
          format: int64
          minimum: 0
          description: All scheduled messages, for any recipient. Omitted for a confined token.
    Backlog:
      type: object
      required: [consumer, attention]
      properties:
        consumer: { $ref: '#/components/schemas/ConsumerInfo' }
        attention: { $ref: '#/components/schemas/Attention' }
        reason: { type: string, description: Why a waiting or dead message has failed. Only with `failing` or `dead`. }
    LeaseRequest:
      type: object
      additionalProperties: false
      properties:
        max: { type: integer, minimum: 1, maximum: 1000, description: The default is 1. }
        for: { $ref: '#/components/schemas/Duration', description: The default is the `lease` setting. }
    Deliveries:
      type: object
      required: [deliveries]
      properties:
        deliveries: { type: array, items: { $ref: '#/components/schemas/Delivery' } }
        heldBack:
          type: string
          description: The cause and remedy, if the list is empty because the consumer has too many open messages.
    Delivery:
      type: object
      required: [lease, attempt, until, message]
      properties:
        lease: { type: string, description: 'An opaque value for ack, nack and extend.' }
        attempt: { type: integer, minimum: 1 }
        until: { type: string, format: date-time }
        restart:
          type: boolean
          description: True after a timeout or a redrive. A worker that still runs the job must stop it and start again.
        message: { $ref: '#/components/schemas/EmbeddedMessage' }
    AckRequest:
      type: object
      additionalProperties: false
      properties:
        leases: { $ref: '#/components/schemas/Leases' }
        through: { type: integer, format: int64, minimum: 0, description: Acknowledge everything up to this ID. }
        from:
          type: integer
          format: int64
          minimum: 0
          description: The expected position. Required if `through` is combined with `send`.
        send:
          type: array
          x-nullable: true
          items: { $ref: '#/components/schemas/Draft' }
          description: Messages to store with the acknowledgement. Either all have `deliver`, or none.
        next: { $ref: '#/components/schemas/LeaseRequest', description: Also lease messages. Requires `leases`. }
    AckResponse:
      description: |
        Without `next`, an array with a `Receipt` for each message of `send`. With `next`, an object with that array as
        `sent`, and an array of `Delivery` as `deliveries`.
    NackRequest:
      type: object
      additionalProperties: false
      required: [leases]
      properties:
        leases: { $ref: '#/components/schemas/Leases' }
        delay: { $ref: '#/components/schemas/Duration', description: Replaces the backoff. Up to `365d`. }
        reason: { type: string, description: Beyond 256 bytes only its beginning and its end are stored. }
        dead: { type: boolean, description: Do not retry. }
        detail:
          type: string
          description: Such as a traceback. It is cut to 8 KiB like `reason`, and dropped if it can't be stored.
    CancelRequest:
      type: object
      description: Has either `ids` or `state`.
      additionalProperties: false
      properties:
        ids: { type: array, x-nullable: true, minItems: 1, maxItems: 1000, items: { type: integer, format: int64, minimum: 0 } }
        state: { type: string, enum: [leased, waiting], description: Cancels the jobs in this state. }
        group: { type: string, description: 'With `state`, only the jobs of this group.' }
        reason:
          type: string
          description: |
            With `state`, only the jobs whose reason contains this text. With `ids`, it follows `cancelled` in the
            reason of the dead letters.
    ReleaseRequest:
      type: object
      additionalProperties: false
      required: [leases]
      properties:
        leases: { $ref: '#/components/schemas/Leases' }
        delay: { $ref: '#/components/schemas/Duration', description: The default is no delay. Up to `365d`. }
    ExtendRequest:
      type: object
      additionalProperties: false
      required: [leases]
      properties:
        leases: { $ref: '#/components/schemas/Leases' }
        for: { $ref: '#/components/schemas/Duration', description: The default is the `lease` setting. }
    LeaseEnd:
      type: object
      required: [until]
      properties:
        until: { type: string, format: date-time }
    SeekRequest:
      type: object
      additionalProperties: false
      required: [after]
      properties:
        after: { $ref: '#/components/schemas/Position' }
        skip:
          type: boolean
          x-nullable: true
          description: True drops the unhandled jobs up to `after`, and false replays the later ones.
    RedriveRequest:
      type: object
      additionalProperties: false
      properties:
        ids:
          type: array
          x-nullable: true
          minItems: 1
          maxItems: 1000
          items: { type: integer, format: int64, minimum: 0 }
          description: The default is all dead letters. To discard all, omit it; null is rejected.
        state:
          type: string
          enum: [dead, waiting]
          description: With `waiting`, selects the jobs that wait for a retry instead of dead letters. Not with `ids`.
        group:
          type: string
          description: Only dead letters of this group, or with `""` those without one. Not with `ids`.
        reason:
          type: string
          minLength: 1
          description: Only dead letters whose reason contains this text, ignoring case. Not with `ids`.
        discard: { type: boolean, description: Mark them as handled instead. }
        moved:
          type: boolean
          description: |
            Act on the copies that this consumer moved to `deadTo`. Each copy is deleted, and sent to its original
            recipient as a new message. `ids` are the IDs of the copies. If another queue would run one of them too, the
            request gets 422 for `toAll`, and changes nothing. That excludes a consumer that has neither `keep` nor
            `push`, and has never had a worker.
        toAll: { type: boolean, description: 'With `moved`, send the copies even if other queues would run them too.' }
    RedriveResult:
      type: object
      required: [count]
      properties:
        withoutReason:
          type: integer
          format: int64
          description: With `reason`, the older dead letters that were not searched, because they have lost theirs.
        count: { type: integer, format: int64, minimum: 0 }
    OpenMessage:
      type: object
      required: [state, attempt, until, reason, message]
      properties:
        state: { type: string, x-extensible-enum: [leased, waiting, dead] }
        attempt: { type: integer, format: int64, minimum: 0 }
        until: { type: [string, 'null'], format: date-time, description: The end of the lease or the backoff. }
        reason:
          type: [string, 'null']
          description: Why the last attempt failed. Only the latest 1,000 dead letters are sure to keep it.
        deadSince: { type: string, format: date-time, description: When a dead letter failed. Kept as long as `reason`. }
        started: { type: string, format: date-time, description: When the latest attempt began. }
        worker: { type: string, description: The `Tandem-Worker` of the latest attempt. }
        message: { $ref: '#/components/schemas/EmbeddedMessage' }
    Job:
      type: object
      required: [id, state]
      properties:
        id: { type: integer, format: int64, minimum: 1 }
        state:
          type: string
          description: |
            `moved` means that a copy went to `deadTo`. A consumer remembers its last 1,000 moves, and finds an older
            one if its copy is among the first 8,000 stored messages of `deadTo` after this ID.

            `done` means that the consumer has no further work: `outcome` tells why.
          x-extensible-enum: [unread, leased, waiting, dead, moved, done]
        attempt: { type: integer, format: int64, minimum: 0 }
        until: { type: [string, 'null'], format: date-time, description: The end of the lease or the backoff. }
        reason:
          type: [string, 'null']
          description: >-
            Why the last attempt failed. With `done`, it names a known exit without an ack, such as `message expired`.
        leaseExpired:
          type: boolean
          description: Whether the last attempt of an open job ended because its lease ran out. Absent if no cause is known.
        deadSince: { type: string, format: date-time }
        started: { type: string, format: date-time, description: When the latest attempt began. }
        worker: { type: string, description: The `Tandem-Worker` of the latest attempt. }
        detail: { type: string, description: The detail of an open job's last failure. }
        outcome:
          type: string
          description: |
            How a `done` or `moved` job ended. Only `acked` means success. It is `unknown` if the consumer has no
            evidence:

            - The message has expired or was removed, or 1,000 later jobs have left the queue without an ack.
            - The job is from before a change of the filter, other than a cutover.
            - A seek passed it in a queue with groups or priorities, or a seek back replayed it while a limit hid it.
            - The consumer is a mailbox without `keep`.
          x-extensible-enum: [acked, expired, deleted, dropped, discarded, skipped, collapsed, moved, unknown]
        waitsFor:
          type: string
          description: |
            Why an `unread` job has not started. On a queue with a rate limit, a lookup with `wait` omits the values
            `rate`, `worker` and `turn`.
          x-extensible-enum: [due, pause, delay, group, maxLeased, blocked, rate, worker, turn]
        blockedBy: { type: integer, format: int64, minimum: 1, description: The open job that holds up the group. }
        due: { type: string, format: date-time, description: When a scheduled job enters the queue. }
        shared:
          type: boolean
          description: |
            True if another queue with `keep` or `removeHandled` has not handled the message, so that deleting it would
            take that queue's job too. Otherwise absent, and also for a `done` job without `message`.
        recipient: { type: string, description: The message's recipient. Present only with `shared`. }
        message:
          $ref: '#/components/schemas/EmbeddedMessage'
          description: Omitted once the message has expired, or was deleted or removed.
    OpenList:
      type: object
      required: [open, next, more]
      properties:
        open: { type: array, items: { $ref: '#/components/schemas/OpenMessage' } }
        withoutReason:
          type: integer
          format: int64
          description: With `reason`, the older dead letters that are not searched, because they have lost theirs.
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    Scheduled:
      type: object
      required: [scheduled, due]
      properties:
        scheduled:
          type: integer
          format: int64
          minimum: 0
          description: The number by which to cancel or recognize the message.
        due: { type: string, format: date-time }
        message: { $ref: '#/components/schemas/Draft', description: Only in the response to `GET`. }
    ScheduledList:
      type: object
      required: [scheduled, next, more]
      properties:
        scheduled: { type: array, items: { $ref: '#/components/schemas/Scheduled' } }
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    Cancellation:
      type: object
      required: [count, next, more]
      properties:
        count: { type: integer, format: int64, minimum: 0, description: How many messages this request has cancelled. }
        next: { type: string, format: uri-reference, description: The request that continues the cancellation. }
        more: { type: boolean }
    Deletion:
      type: object
      required: [count, index, next, more]
      properties:
        count: { type: integer, format: int64, minimum: 0, description: How many messages this request has deleted. }
        index:
          type: integer
          format: int64
          minimum: 0
          description: A node has erased the messages once `storage.erasedThrough` in its `/status` reaches this.
        leasedUntil:
          type: string
          format: date-time
          description: |
            Set if a deleted job was running and the caller has the scope `admin`. Its worker may still send messages, so
            repeat the deletion after this time, when the lease has ended.
        next: { type: string, format: uri-reference, description: The request that continues the deletion. }
        more: { type: boolean }
    Occurrence:
      type: object
      description: The recurring message that stored this one. Omitted for other messages.
      required: [name, due]
      properties:
        name: { $ref: '#/components/schemas/Party' }
        due: { type: string, format: date-time, description: 'The planned time; after an outage, the first missed one; for a manual run, its time.' }
    RecurringSettings:
      type: object
      description: Give either `cron` or `every`. The other fields of `Recurring` are ignored.
      additionalProperties: true
      required: [message]
      properties:
        cron:
          type: [string, 'null']
          maxLength: 512
          description: |
            Minute, hour, day of the month, month and day of the week, with lists, ranges, steps and English names. Or
            `@hourly`, `@daily`, `@midnight`, `@weekly`, `@monthly`, `@yearly` or `@annually`. A day field may be `?`.
            The day of the month may be `L` (last) or `LW` (last from Monday to Friday), and the day of the week `5L`
            (last Friday) or `FRI#2` (second Friday).
          examples: [30 2 * * MON-FRI]
        timeZone: { type: [string, 'null'], description: The IANA time zone of `cron`. The default is `UTC`. }
        every:
          anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }]
          description: An interval from `1s` to `365d`.
        paused: { type: [boolean, 'null'], description: Skips the planned times. }
        message:
          $ref: '#/components/schemas/Draft'
          description: At most 64 KiB of content, without `deliver`. `expires` must be a duration.
    RecurringPatch:
      type: object
      description: '`cron` and `every` replace each other. The other fields of `Recurring` are ignored.'
      properties:
        cron:
          type: [string, 'null']
          maxLength: 512
          description: |
            Minute, hour, day of the month, month and day of the week, with lists, ranges, steps and English names. Or
            `@hourly`, `@daily`, `@midnight`, `@weekly`, `@monthly`, `@yearly` or `@annually`. A day field may be `?`.
            The day of the month may be `L` (last) or `LW` (last from Monday to Friday), and the day of the week `5L`
            (last Friday) or `FRI#2` (second Friday).
          examples: [30 2 * * MON-FRI]
        timeZone: { type: [string, 'null'], description: The IANA time zone of `cron`. The default is `UTC`. }
        every:
          anyOf: [{ $ref: '#/components/schemas/Duration' }, { type: 'null' }]
          description: An interval from `1s` to `365d`.
        paused: { type: [boolean, 'null'], description: Skips the planned times. }
        message:
          $ref: '#/components/schemas/Draft'
          description: At most 64 KiB of content, without `deliver`. `expires` must be a duration.
    Recurring:
      type: object
      required: [name, paused, message, state, next, last]
      properties:
        name: { $ref: '#/components/schemas/Party' }
        cron: { type: string }
        timeZone: { type: string }
        every: { $ref: '#/components/schemas/Duration' }
        paused: { type: boolean }
        message: { $ref: '#/components/schemas/Draft' }
        state:
          type: string
          description: |
            `active`, `paused`, `revoked` (its creator's token), or why a due message can't be stored: `recipient-full`,
            `disk-full` or `zone-missing`.
        next:
          type: array
          maxItems: 3
          items: { type: string, format: date-time }
          description: The next planned times. The first is in the past while it is overdue. Empty if it has stopped.
        last: { type: [string, 'null'], format: date-time, description: The planned time of the latest message. }
        creator:
          type: object
          description: The token that last set it; a pause keeps it. Omitted without authentication.
          required: [issuer, subject]
          properties:
            issuer: { type: string }
            subject: { type: string }
    PushAttempt:
      type: object
      description: A request of the current primary. Only `GET /consumers/NAME` returns it, and writes ignore it.
      required: [time, durationMilliseconds]
      properties:
        time: { type: string, format: date-time }
        status: { type: integer, description: Absent if there was no response. }
        durationMilliseconds: { type: integer, format: int64, minimum: 0 }
        reason: { type: string, description: Why the request failed. }
        response: { type: string, description: 'The first 256 bytes of the body, only for `admin` and while the message is readable. Credentials are masked.' }
    HookSettings:
      type: object
      description: The default of `sender` is the hook's name.
      additionalProperties: false
      required: [recipient, provider]
      properties:
        recipient: { $ref: '#/components/schemas/Party' }
        sender: { $ref: '#/components/schemas/Party' }
        provider: { type: string, enum: [github, gitlab, slack, stripe, standard, hmac] }
        headers:
          type: array
          x-nullable: true
          maxItems: 16
          items: { type: string }
          description: More request headers to keep as attributes, with their names in lower case.
        signatureHeader: { type: string, description: 'Required for `hmac`: the header with the HMAC-SHA256 of the body.' }
        encoding: { type: string, enum: [hex, base64], description: 'For `hmac`. The default is `hex`.' }
        prefix: { type: string, description: 'For `hmac`: the text before the signature.' }
        idHeader: { type: string, description: 'For `hmac`: the header that is the same in a redelivery.' }
        secrets:
          type: array
          x-nullable: true
          minItems: 1
          maxItems: 2
          items: { type: string, minLength: 1, maxLength: 255 }
          description: Never returned. Omit them to keep those of an existing hook.
    Hook:
      type: object
      description: The counts are those of the current primary, since it started.
      required: [name, recipient, sender, provider, headers, accepted, duplicates, rejected]
      properties:
        name: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        sender: { $ref: '#/components/schemas/Party' }
        provider: { type: string, x-extensible-enum: [github, gitlab, slack, stripe, standard, hmac] }
        headers:
          type: array
          maxItems: 16
          items: { type: string }
          description: More request headers to keep as attributes, with their names in lower case.
        signatureHeader: { type: string, description: 'Required for `hmac`: the header with the HMAC-SHA256 of the body.' }
        encoding: { type: string, x-extensible-enum: [hex, base64], description: 'For `hmac`. The default is `hex`.' }
        prefix: { type: string, description: 'For `hmac`: the text before the signature.' }
        idHeader: { type: string, description: 'For `hmac`: the header that is the same in a redelivery.' }
        accepted: { type: integer, format: int64, minimum: 0 }
        duplicates: { type: integer, format: int64, minimum: 0 }
        rejected: { type: integer, format: int64, minimum: 0 }
        lastAccepted: { type: string, format: date-time }
        lastRejection:
          type: object
          required: [time, reason]
          properties:
            time: { type: string, format: date-time }
            reason: { type: string }
        creator:
          type: object
          description: The confined token that last set the hook. Webhooks count towards its rate and allowances.
          required: [issuer, subject]
          properties:
            issuer: { type: string }
            subject: { type: string }
        revoked: { type: boolean, description: 'With `creator`: whether its revocation has stopped the hook.' }
    HookList:
      type: object
      required: [hooks, next, more]
      properties:
        hooks: { type: array, items: { $ref: '#/components/schemas/Hook' } }
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    HookReceipt:
      type: object
      required: [id, duplicate]
      properties:
        id: { type: integer, format: int64, minimum: 1, description: The ID of the message. }
        duplicate: { type: boolean, description: Whether an earlier delivery stored it. }
    RecurringList:
      type: object
      required: [recurring, next, more]
      properties:
        recurring: { type: array, items: { $ref: '#/components/schemas/Recurring' } }
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    StatusConsumers:
      type: object
      description: Absent on nodes whose version has no consumers.
      required: [count, scheduled, stateBytes, holdingRetention]
      properties:
        count: { type: integer, format: int64, minimum: 0 }
        scheduled: { type: integer, format: int64, minimum: 0, description: Messages that are not due yet. }
        stateBytes: { type: integer, format: int64, minimum: 0, description: See `/problems/state-full`. }
        holdingRetention: { type: [string, 'null'], description: The consumer with `keep` that is furthest behind. }
    MemberName:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
        incarnation:
          type: string
          pattern: '^[0-9a-fA-F]{16}$'
          description: The member's expected incarnation. A mismatch fails with 409.
    MemberUpdate:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
        kind: { type: string, enum: [voter, learner, witness] }
        url: { type: string, format: uri, description: The URL at which peers and clients reach the member. }
        incarnation:
          type: string
          pattern: '^[0-9a-fA-F]{16}$'
          description: |
            The value of `node.incarnation` in the node's `/status`. To add a member, provide both this field and `url`.
    Member:
      type: object
      required: [id, kind, url, incarnation]
      properties:
        id: { type: string }
        kind: { type: string, x-extensible-enum: [voter, learner, witness] }
        url: { type: string, format: uri }
        incarnation:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: A random ID assigned when the node's data directory was created.
    MemberReport:
      type: object
      required: [cluster, member]
      properties:
        cluster: { type: [string, 'null'] }
        member: { $ref: '#/components/schemas/Member' }
    MemberList:
      type: object
      required: [cluster, members]
      properties:
        cluster: { type: [string, 'null'], description: Null until the cluster is bootstrapped. }
        members:
          type: array
          items: { $ref: '#/components/schemas/Member' }
    Transfer:
      type: object
      additionalProperties: false
      properties:
        to:
          type: string
          description: The voter that should become the primary. The default is the most up-to-date voter.
    Promotion:
      type: object
      additionalProperties: false
      required: [epoch]
      properties:
        epoch:
          type: integer
          format: int64
          minimum: 0
          description: The current `cluster.epoch` from `/status`. A mismatch fails with 409.
        acceptLoss:
          type: boolean
          default: false
          description: Promote the node even if acknowledged messages may be missing, and skip their IDs.
    PromotionReport:
      type: object
      required: [epoch, mayLackAfter]
      properties:
        epoch: { type: integer, format: int64, minimum: 1, description: The new epoch. }
        mayLackAfter:
          type: [integer, 'null']
          format: int64
          minimum: 0
          description: |
            Acknowledged messages with higher IDs may be lost. Their IDs are not assigned again. Null if no message was lost.
    LeaderReport:
      type: object
      required: [leader]
      properties:
        leader: { $ref: '#/components/schemas/NodeAddress' }
    NodeAddress:
      type: object
      required: [id, url]
      properties:
        id: { type: string }
        url: { type: string, format: uri }
    Health:
      type: string
      x-extensible-enum: [ok, warning, unavailable]
      description: |
        `unavailable` if writes fail, for example without a primary, a quorum or disk space. `warning` if they succeed,
        but a copy is not current, or this node or the primary has `problems`. `/status` returns 200 in each case.
        A primary at its connection limit still reports `ok`, although it refuses new clients.
    HealthReport:
      type: object
      required: [health]
      properties:
        health: { $ref: '#/components/schemas/Health' }
    HealthSummary:
      type: string
      description: One sentence for people that explains `health`. Its wording can change.
    Status:
      type: object
      required:
        [node, cluster, role, state, term, leader, lastIndex, lastTerm, commitIndex, appliedIndex, firstId, lastId,
          messages, idempotencyKeys, degraded, members, clock, storage, problems, notices, health, summary]
      properties:
        health: { $ref: '#/components/schemas/Health' }
        summary: { $ref: '#/components/schemas/HealthSummary' }
        node: { $ref: '#/components/schemas/StatusNode' }
        cluster: { $ref: '#/components/schemas/StatusCluster' }
        role: { type: string, x-extensible-enum: [primary, backup, learner, witness] }
        state: { type: string, x-extensible-enum: [leader, follower, candidate, forming] }
        term: { type: integer, format: int64, minimum: 0 }
        leader:
          description: The primary, or null if this node knows of none.
          anyOf:
            - $ref: '#/components/schemas/NodeAddress'
            - type: 'null'
        lastIndex: { type: integer, format: int64, minimum: 0, description: The last entry on this node's disk. }
        lastTerm: { type: integer, format: int64, minimum: 0, description: The term of the last entry. }
        commitIndex: { type: integer, format: int64, minimum: 0, description: The last entry known to be committed. }
        mayLackAfter:
          type: [integer, 'null']
          format: int64
          description: >-
            The ID after which a promotion of this node can lose acknowledged messages. Null if every commit needed this
            node, as in a pair without a witness.
        snapshotIncomplete:
          type: boolean
          description: Whether the node is catching up from a snapshot, so that it may lack messages with any ID.
        appliedIndex: { type: integer, format: int64, minimum: 0, description: The last entry visible to local reads. }
        catchUp:
          description: The progress of a node that has joined, restarted or been away. Null if it is up to date.
          anyOf:
            - $ref: '#/components/schemas/StatusCatchUp'
            - type: 'null'
        firstId: { type: [integer, 'null'], format: int64, description: The ID of the oldest retained message. }
        lastId: { type: [integer, 'null'], format: int64, description: The ID of the newest message. }
        messages:
          type: integer
          format: int64
          minimum: 0
          description: >-
            The number of messages that this node stores, including deleted and expired ones until compaction removes
            them. Always 0 on a witness.
        security:
          type: object
          description: Absent on nodes whose version has no TLS.
          required: [mode, generations]
          properties:
            mode:
              type: string
              x-extensible-enum: ['off', mixed, 'on']
              description: '`off` without `--secret`; `mixed` with both `--secret` and `--insecure`.'
            generations:
              type: array
              items: { type: string }
              description: The fingerprints of the secret's generations, the signing one first.
        idempotencyKeys:
          type: object
          description: The number of keys that this node remembers, and the number of recent keys that it must retain.
          required: [known, limit]
          properties:
            known: { type: integer, format: int64, minimum: 0 }
            limit: { type: integer, format: int64, minimum: 1 }
        degraded:
          type: boolean
          description: |
            True on the primary of a pair with a witness while it runs without its backup, so that new messages have one
            copy (`copies=1`). Always false on other nodes.
        members:
          type: array
          items: { $ref: '#/components/schemas/StatusMember' }
        consumers: { $ref: '#/components/schemas/StatusConsumers' }
        clock: { $ref: '#/components/schemas/StatusClock' }
        storage: { $ref: '#/components/schemas/StatusStorage' }
        problems:
          type: array
          description: Conditions that may need an operator's attention.
          items: { $ref: '#/components/schemas/StatusProblem' }
        notices:
          type: array
          description: Conditions of a healthy cluster, such as a full recipient. Only the primary reports most of them.
          items: { $ref: '#/components/schemas/StatusProblem' }
    StatusNode:
      type: object
      required: [id, incarnation, url, kind, version, uptimeSeconds]
      properties:
        id: { type: string }
        incarnation:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: A random ID assigned when the node's data directory was created.
        url: { type: string, format: uri }
        kind: { type: string, x-extensible-enum: [voter, learner, witness] }
        version: { type: string }
        uptimeSeconds: { type: integer, format: int64, minimum: 0 }
    StatusCatchUp:
      type: object
      required: [stage, doneEntries, totalEntries, secondsLeft]
      properties:
        stage:
          type: string
          x-extensible-enum: [copying, applying, indexing]
          description: |
            The first unfinished stage: copying the log from the primary, applying it, or building the message index.
            The stages overlap.
        doneEntries: { type: integer, format: int64, minimum: 0, description: The entries that this stage has done. }
        totalEntries: { type: integer, format: int64, minimum: 0, description: Grows with new writes. }
        secondsLeft:
          type: [integer, 'null']
          format: int64
          description: |
            An estimate of the time until all stages are finished, from the recent rate. Null in the first second, and
            while the node is not gaining on the primary.
    StatusCluster:
      type: object
      required: [id, epoch, format]
      properties:
        id: { type: [string, 'null'], description: 32 hex digits. Null until the cluster is bootstrapped. }
        epoch: { type: integer, format: int64, minimum: 0, description: Increases with each forced promotion. }
        format:
          type: [integer, 'null']
          minimum: 1
          description: |
            The data format of logs and RPCs: the newest one that every member supports. It increases automatically
            after the last member is upgraded. Nodes then cannot be rolled back to the earlier version.
    StatusMember:
      type: object
      required: [id, url, kind, matchIndex, lagEntries, lastContactMs, clockOffsetMs, reachable]
      properties:
        id: { type: string }
        url: { type: string, format: uri }
        kind: { type: string, x-extensible-enum: [voter, learner, witness] }
        incarnation: { type: string, description: The random ID of the member's data directory. }
        matchIndex:
          type: [integer, 'null']
          format: int64
          description: >-
            The last entry known to be on the member's disk. Only the primary reports it, and not for a member that has
            acknowledged nothing since the election.
        lagEntries:
          type: [integer, 'null']
          format: int64
          description: >-
            The replication lag in entries. Only the primary reports it. Without a `matchIndex`, it counts the entries
            since the election.
        lastContactMs:
          { type: [integer, 'null'], format: int64, description: The time since this node last heard from the member. }
        clockOffsetMs:
          type: [number, 'null']
          format: double
          description: |
            How far the member's wall clock is ahead of this node's. The value is the median over the fastest heartbeats
            of the last 10 s, and its error is at most half their round-trip time. Backups get their values through the
            primary.
        roundTripMs:
          type: [number, 'null']
          format: double
          description: |
            The network's round-trip time to the member, from the fastest recent heartbeat. The primary knows it for
            every other member, and those know it for the primary.
        reachable: { type: [boolean, 'null'] }
        stalled:
          type: [boolean, 'null']
          description: >-
            Whether the member responds, but has stopped storing entries. A node knows this about itself, and the
            primary about every reachable member.
    StatusClock:
      type: object
      required: [hlc, synchronized, offsetMs, maxErrorMs]
      properties:
        hlc: { type: string, pattern: '^[0-9a-f]{16}$' }
        synchronized:
          type: [boolean, 'null']
          description: Whether the kernel reports that the clock is synchronized, for example by NTP.
        offsetMs:
          type: [number, 'null']
          format: double
          description: The clock offset that the kernel is currently correcting.
        maxErrorMs:
          type: [number, 'null']
          format: double
          description: The kernel's bound on the clock error. It grows while the clock is not synchronized.
    StatusStorage:
      type: object
      required:
        [bytes, freeBytes, liveBytes, cleaning, oldestIndex, fsyncMsP99, scrubs, damagedEntries, repairedEntries]
      properties:
        bytes: { type: integer, format: int64, minimum: 0 }
        freeBytes: { type: [integer, 'null'], format: int64 }
        liveBytes:
          type: [integer, 'null']
          format: int64
          description: An estimate of the bytes that are still needed. Only the primary has one.
        cleaning:
          type: [boolean, 'null']
          description: Whether compaction is freeing space. Null except on the primary.
        oldestIndex: { type: integer, format: int64, minimum: 1, description: The first entry in this node's log. }
        erasedThrough:
          type: [integer, 'null']
          format: int64
          description: No file of this node has content that was removed up to this entry. Null on a witness.
        fsyncMsP99: { type: [number, 'null'], format: double }
        scrubs:
          type: integer
          format: int64
          minimum: 0
          description: The number of complete log scrubs since the node started. See `--scrub-interval`.
        damagedEntries:
          type: integer
          format: int64
          minimum: 0
          description: The number of log entries that are currently corrupted. See `/problems/repairing`.
        repairedEntries:
          type: integer
          format: int64
          minimum: 0
          description: The number of entries repaired from other nodes since the node started.
    StatusProblem:
      type: object
      required: [name, detail]
      properties:
        name:
          type: string
          description: See `/problems/{name}` for an explanation.
          x-extensible-enum:
            - certificate-expiring
            - cleaning-paused
            - clock-off
            - connections-full
            - consumer-stuck
            - credentials-unreadable
            - degraded
            - different-members
            - disk-filling
            - disk-full
            - disk-slow
            - disk-stalled
            - erasure-overdue
            - format-held
            - forming
            - history-differs
            - hook-key-asymmetric
            - indexing
            - joining
            - keep-holds-log
            - learner-waiting
            - member-distant
            - member-stalled
            - member-unreachable
            - mixed-versions
            - no-fault-tolerance
            - no-primary
            - no-reserve
            - not-a-member
            - old-secret-in-use
            - overloaded
            - promoted-apart
            - promoting
            - provider-unavailable
            - recipient-full
            - recurring-blocked
            - repairing
            - replication-blocked
            - rules-paused
            - secret-differs
            - state-filling
            - state-full
            - subject-refused
            - unhandled-removed
        detail: { type: string }
    GatewayStatus:
      type: object
      description: The status of `tandem-gateway`. It is refreshed every two seconds.
      required: [health, summary, engine, version, uptimeSeconds, connected, partitions, problems]
      properties:
        health: { $ref: '#/components/schemas/Health' }
        summary: { $ref: '#/components/schemas/HealthSummary' }
        engine: { type: string, x-extensible-enum: [jetstream] }
        version: { type: string }
        uptimeSeconds: { type: integer, format: int64, minimum: 0 }
        connected: { type: boolean, description: Whether the gateway is connected to NATS. }
        partitions:
          type: array
          items:
            type: object
            required: [stream, available]
            properties:
              stream: { type: string }
              available:
                type: boolean
                description: Whether its leader responds and its settings are safe. If not, no more fields follow.
              messages: { type: integer, format: int64, minimum: 0 }
              bytes: { type: integer, format: int64, minimum: 0 }
              maxBytes: { type: integer, format: int64, description: Its share of `--server-size`. Senders can use 90 %. }
              filling: { type: boolean, description: 'Whether handled jobs are removed early, or were in the last hour.' }
              full: { type: boolean, description: Whether it refuses senders for lack of space. }
              deletesJobs: { type: boolean, description: Whether the stream's limits can delete unhandled jobs. }
              limits:
                type: object
                required: [messageBytes]
                properties:
                  messageBytes: { type: integer, format: int64, description: 'The largest message that fits, as JSON.' }
                  bytes: { type: integer, format: int64, description: The stream's `max_bytes`. }
                  messages: { type: integer, format: int64, description: The stream's `max_msgs`. }
                  ageSeconds: { type: integer, format: int64, description: The stream's `max_age`. }
              idsAbove:
                type: integer
                format: int64
                description: Its IDs are greater than this, which is 0 unless it was created with `--ids-above`.
              keyWindowSeconds: { type: integer, format: int64, description: How long idempotency keys are remembered. }
              batches: { type: boolean, description: Whether it accepts batches. }
              schedules: { type: boolean, description: Whether it accepts `deliver`. }
              leader: { type: string }
              replicas: { type: array, items: { type: string }, description: 'Its NATS servers, including the leader.' }
              lagging: { type: array, items: { type: string }, description: The replicas that are offline or behind. }
        account:
          type: object
          description: The storage of the NATS account, if it has a limit. Both sizes count every replica.
          required: [bytes, maxBytes]
          properties:
            bytes: { type: integer, format: int64 }
            maxBytes: { type: integer, format: int64 }
        problems: { type: array, items: { type: string }, description: What is wrong and what to do. }
        warnings: { type: array, items: { type: string }, description: 'Risks, such as an old version of NATS.' }
    Version:
      type: object
      required: [name, version]
      properties:
        name: { type: string }
        version: { type: string }
    Retention:
      type: object
      required: [maxAge, maxMessages, maxBytes]
      properties:
        maxAge: { type: [string, 'null'], description: 'A duration, such as `7d`, `12h`, `30m` or `90s`.' }
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1 }
        maxBytes:
          type: [integer, 'null']
          format: int64
          minimum: 1048576
          description: The size limit for messages in the log. Each uses about 40 bytes in addition to its text.
        eraseWithin: { type: string, description: Present only if erasure is on. }
        whenFull: { type: string, x-extensible-enum: [refuse, drop], description: Absent until it is set. The default is `refuse`. }
        keep: { type: string, x-extensible-enum: [messages, log], description: Present only if `log` is in effect. }
    RetentionUpdate:
      type: object
      description: It needs at least one field.
      additionalProperties: false
      properties:
        maxAge:
          type: [string, 'null']
          pattern: '^([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5}$'
          description: A duration such as `7d` or `1h30m`, from `1s` to ten years (`3650d`).
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1, maximum: 9223372036854775807 }
        maxBytes:
          type: [integer, 'null']
          format: int64
          minimum: 1048576
          description: Bytes, or a size such as `1GiB`. At least `1MiB`.
        eraseWithin:
          type: [string, 'null']
          pattern: '^([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5}$'
          description: |
            The time, at least `1m`, within which removed content and names leave the files of all running nodes. It
            applies to all recipients, including those with a rule. Null turns erasure off.
        whenFull:
          type: [string, 'null']
          enum: [refuse, drop, null]
          description: |
            What happens once unhandled messages of consumers with `keep` take more than half of `maxBytes`. The
            recipients that hold the most refuse their senders with 507 (`refuse`, the default), or lose their oldest.
            SQS queues with `removeHandled` share another half, and always refuse.
        keep:
          type: [string, 'null']
          enum: [messages, log, null]
          description: |
            What a consumer with `keep` protects: its own unhandled `messages` (the default), or the whole `log` from
            its first unhandled message on. With `log`, `maxBytes` drops unhandled messages, whatever `whenFull` is.
    RetentionRuleSettings:
      type: object
      description: A rule has exactly one of `recipient` and `recipientPrefix`. Null is the default, but only `PATCH` ends a pause with it.
      additionalProperties: false
      properties:
        name: { description: Ignored. }
        state: { description: Ignored. }
        recipient: { type: [string, 'null'], minLength: 1, maxLength: 256, description: The exact name. }
        recipientPrefix:
          type: [string, 'null']
          maxLength: 256
          description: The rule covers the recipients that start with this text. An empty prefix matches all.
        untilHandled:
          type: [boolean, 'null']
          description: Remove a message once all of its consumers have handled it, if at least one of them has `keep`.
        maxAge:
          type: [string, 'null']
          pattern: '^([0-9]{1,12}(\.[0-9]{1,9})?(ms|s|m|h|d)){1,5}$'
          description: A duration such as `7d` or `1h30m`, from `1s` to ten years (`3650d`).
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1, maximum: 9223372036854775807 }
        maxBytes:
          type: [integer, 'null']
          format: int64
          minimum: 1024
          description: Bytes, or a size such as `1GiB`. At least `1KiB`.
        whenFull:
          type: [string, 'null']
          enum: [refuse, drop, null]
          description: |
            What happens at `maxMessages` or `maxBytes`, one of which is required. `refuse` answers senders with 507.
            `drop` removes the oldest messages, even unhandled ones. Null removes the oldest, except those that a
            consumer with `keep` has not handled.
        paused:
          type: [boolean, 'null']
          description: A paused rule removes and refuses nothing. A restore pauses all rules.
    RetentionRule:
      type: object
      description: It has either `recipient` or `recipientPrefix`. Null means no limit.
      required: [name, untilHandled, maxAge, maxMessages, maxBytes, whenFull, paused]
      properties:
        name: { type: string }
        recipient: { type: string }
        recipientPrefix: { type: string }
        untilHandled: { type: boolean }
        maxAge: { type: [string, 'null'] }
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1 }
        maxBytes: { type: [integer, 'null'], format: int64, minimum: 1024 }
        whenFull: { type: [string, 'null'], x-extensible-enum: [refuse, drop, null] }
        paused: { type: boolean }
        state:
          type: string
          description: >-
            `no-keep-consumer` means that `untilHandled` can remove nothing, because no consumer with `keep` covers the
            rule's recipients. The rule's limits still apply.
          x-extensible-enum: [active, paused, no-keep-consumer]
    RetentionRuleList:
      type: object
      required: [rules, next, more]
      properties:
        rules: { type: array, items: { $ref: '#/components/schemas/RetentionRule' } }
        next: { type: string, format: uri-reference, description: The next page. }
        more: { type: boolean }
    PreviewRequest:
      type: object
      required: [changes]
      additionalProperties: false
      properties:
        changes:
          type: array
          maxItems: 10000
          description: Requests, in the order in which they would be made.
          items: { $ref: '#/components/schemas/ListedChange' }
        atomic: { type: boolean, description: Previews the list as `POST /changes` would commit it. }
    ListedChange:
      type: object
      required: [method, path]
      additionalProperties: false
      properties:
        method:
          type: string
          enum: [PUT, PATCH, DELETE, POST, GET]
          description: Only an atomic list can have `GET`, which just checks `expected`. It can't have `POST`.
        path:
          type: string
          description: |
            `/consumers/NAME`, `/consumers/NAME/seek`, `/consumers/NAME/redrive`, `/retention`,
            `/retention/rules/NAME`, `/hooks/NAME` or `/recurring/NAME`, with a percent-encoded name. Unless the list is
            atomic, a consumer's `PATCH` may have `?skip=true`.
        body: { type: object, x-nullable: true, additionalProperties: true, description: Required except for `DELETE` and `GET`. }
        expected:
          type: [object, 'null']
          additionalProperties: true
          description: |
            Only in an atomic list: the resource as a `GET` returned it, or null if it must not exist. If its
            settings differ, the response is 412. Counts, positions, pauses and secrets are not compared.
    ChangesRequest:
      type: object
      required: [changes]
      additionalProperties: false
      properties:
        changes:
          type: array
          maxItems: 2000
          description: At most one request for each path.
          items: { $ref: '#/components/schemas/ListedChange' }
    Preview:
      type: object
      required: [undelivered, repeated, unprotected, isLowerBound, effects, notices]
      properties:
        undelivered:
          type: integer
          format: int64
          description: Jobs in any state, also scheduled ones, that a queue gives up and no other queue takes over.
        repeated:
          type: integer
          format: int64
          description: Jobs that a queue gets although it, or the queue that gives them up, has run or skipped them.
        unprotected:
          type: integer
          format: int64
          description: |
            Messages that lose their rule or their queue's `keep` and come under a stricter limit or a cleanup, and
            messages that the change leaves beyond a limit. It omits those that a cleanup would remove anyway, and those
            that the token may not receive. For the policy's `maxBytes`, this is an estimate: the oldest messages by
            which the log exceeds the limit, including space that compaction could free.
        isLowerBound: { type: boolean, description: Whether the count ended early. A zero then proves nothing. }
        effects:
          type: array
          description: The 20 largest parts of each count.
          items:
            type: object
            required: [kind, count, detail]
            properties:
              kind: { type: string, x-extensible-enum: [undelivered, repeated, unprotected] }
              count: { type: integer, format: int64 }
              detail: { type: string }
              consumer: { $ref: '#/components/schemas/Party' }
              other:
                type: string
                description: The queue that has had the repeated jobs, or one that still awaits the undelivered ones.
              recipient: { $ref: '#/components/schemas/Party' }
        notices:
          type: array
          description: Consequences that lose no stored message. Those about rules and the policy need `admin`.
          items:
            type: object
            required: [name, detail]
            properties:
              name:
                type: string
                x-extensible-enum: [fan-out, no-filter, keep-off, limit-without-keep, limit-drops, cleanup-overridden,
                  dead-to-covered, reasons-forgotten, outdated-content, partly-checked,
                  already-passed, collapse, cutover, ordered-overlap, paused-source, moved-dead-letters, draining,
                  resumed, incomplete-rollback, stored-messages, unserved-recipient, sqs-queue, workers-polling,
                  continued, name-without-queue, skipped-jobs, unfinished-cleanup, ordered-backlog, old-messages]
              detail: { type: string }
              consumer: { $ref: '#/components/schemas/Party' }
        lastMessage:
          type: integer
          format: int64
          minimum: 0
          description: As the `after` of a new queue, this id skips the messages that `stored-messages` counts.
    CleanupReport:
      type: object
      required: [shorter, longer]
      properties:
        all: { $ref: '#/components/schemas/CleanupList' }
        shorter: { $ref: '#/components/schemas/CleanupList' }
        longer: { $ref: '#/components/schemas/CleanupList' }
    CleanupList:
      type: object
      required: [queues, count]
      properties:
        queues:
          type: array
          description: The first 20, sorted by name.
          items:
            type: object
            required: [name, removeHandled]
            properties:
              name: { type: string }
              removeHandled: { $ref: '#/components/schemas/Duration' }
        count: { type: integer, format: int64, minimum: 0, description: The number of all such queues. }
    RetentionUsage:
      type: object
      description: A message's size includes its names and attributes.
      required: [measuredAt, messages, bytes, unhandledMessages, unhandledBytes, storedBytes, liveBytes, recipients]
      properties:
        measuredAt:
          type: string
          format: date-time
          description: When the primary counted. It counts again only if the result may have changed.
        messages: { type: integer, format: int64, minimum: 0 }
        bytes: { type: integer, format: int64, minimum: 0 }
        unhandledMessages:
          { type: integer, format: int64, minimum: 0, description: Those that a consumer with `keep` has not handled. }
        unhandledBytes: { type: integer, format: int64, minimum: 0 }
        heldMessages:
          type: integer
          format: int64
          minimum: 0
          description: Those that every consumer with `keep` has handled, but that one without `keep` still awaits.
        scheduledMessages:
          { type: integer, format: int64, minimum: 0, description: Those that are not due. `messages` excludes them. }
        scheduledBytes: { type: integer, format: int64, minimum: 0 }
        storedBytes: { type: integer, format: int64, minimum: 0, description: The size of the primary's log on disk. }
        liveBytes: { type: integer, format: int64, minimum: 0, description: An estimate of the part that is needed. }
        recipients:
          type: array
          description: Largest first. With tens of thousands of recipients, their amounts can be too low.
          items: { $ref: '#/components/schemas/RecipientUsage' }
    RecipientUsage:
      type: object
      required: [recipient, messages, bytes, unhandledMessages, unhandledBytes, rule]
      properties:
        recipient: { type: string }
        messages: { type: integer, format: int64, minimum: 0 }
        bytes: { type: integer, format: int64, minimum: 0 }
        unhandledMessages: { type: integer, format: int64, minimum: 0 }
        unhandledBytes: { type: integer, format: int64, minimum: 0 }
        heldMessages: { type: integer, format: int64, minimum: 0 }
        scheduledMessages: { type: integer, format: int64, minimum: 0 }
        scheduledBytes: { type: integer, format: int64, minimum: 0 }
        heldBy:
          type: array
          maxItems: 10
          items: { type: string }
          description: >-
            Consumers, with or without `keep`, that have unhandled messages of the recipient. After a second of
            checking, it includes those that may have some.
        rule: { type: [string, 'null'], description: 'The rule that covers the recipient, or null for the policy.' }
    RevocationRequest:
      type: object
      additionalProperties: false
      required: [issuer]
      properties:
        issuer: { type: string, pattern: '^[a-z0-9-]{1,64}$' }
        subject:
          type: string
          minLength: 1
          x-rejects-null: true
          description: Omit it to revoke the whole issuer; null is rejected. Required for the issuer `tandem`.
    SubjectUsage:
      type: object
      required: [issuer, subject, requests, rejections, storedBytes, keys, schedules, deletions, responseBytes, memoryBytes]
      properties:
        issuer: { type: string }
        subject: { type: string }
        requests: { type: integer, format: int64, minimum: 0, description: Includes rejected requests. }
        rejections: { type: integer, format: int64, minimum: 0, description: Requests that a limit rejected with 429. }
        storedBytes: { type: integer, format: int64, minimum: 0, description: Taken from the daily allowance. }
        keys: { type: integer, format: int64, minimum: 0, description: The idempotency keys that it has sent. }
        schedules: { type: integer, format: int64, minimum: 0, description: Days of delay. The primary counts them. }
        deletions: { type: integer, format: int64, minimum: 0, description: Deleted messages. The primary counts them. }
        responseBytes: { type: integer, format: int64, minimum: 0, description: Excludes the responses to sends. }
        memoryBytes: { type: integer, format: int64, minimum: 0, description: The memory that the subject holds now. }
    Revocation:
      type: object
      required: [issuer, subject, through]
      properties:
        issuer: { type: string }
        subject: { type: [string, 'null'], description: Null if the issuer is revoked. }
        through: { type: integer, format: int64, description: 'The time of the revocation, in seconds since 1970.' }
    Problem:
      type: object
      description: An RFC 9457 error. `type` links to an explanation on the node that responded.
      required: [type, title, status, detail]
      properties:
        type: { $ref: '#/components/schemas/ProblemType' }
        title: { type: string }
        status: { type: integer }
        detail: { type: string, description: The cause of this error. }
        instance: { type: string, format: uri-reference, description: The request path. }
        outcome:
          type: string
          x-extensible-enum: [not-accepted, unknown]
          description: Present for every failed write. After `not-accepted`, a retry cannot store a duplicate.
        field: { type: string, description: The invalid field of the body. }
        position: { type: integer, minimum: 1, description: The 1-based position of the invalid message or change. }
        parameter: { type: string, description: The invalid URL parameter. }
        allowed:
          type: array
          items: { type: string }
          description: The accepted values.
        limit: { type: integer, format: int64, description: 'The exceeded limit, such as a number of bytes or copies.' }
        copiesAtHand:
          { type: integer, format: int64, description: The number of copies that the cluster can currently store. }
        firstId: { type: integer, format: int64, description: The first ID after the gap. It is at most `before`. }
        lastId: { type: integer, format: int64, description: 'The ID of the recipient''s last message, or 0 if it has none.' }
        primary: { $ref: '#/components/schemas/NodeAddress' }
        scope: { type: string, description: A scope for the request. It may be another user's. `detail` names the weakest. }
        leases: { type: array, items: { type: string }, description: The leases that are no longer valid. }
        formerFilter: { $ref: '#/components/schemas/ConsumerRecipients' }
        shared: { type: boolean, description: The job is not in this consumer. See `getJob`. }
        message: { type: string, description: 'The same as `detail`, in the response of a gateway to an SQS client.' }
    ProblemType:
      type: string
      format: uri-reference
      x-extensible-enum:
        - /problems/bad-request
        - /problems/empty-body
        - /problems/malformed-json
        - /problems/unknown-parameter
        - /problems/invalid-parameter
        - /problems/invalid-key
        - /problems/not-supported-yet
        - /problems/no-such-path
        - /problems/no-such-message
        - /problems/no-longer-kept
        - /problems/no-such-problem
        - /problems/method-not-allowed
        - /problems/unsupported-media-type
        - /problems/request-timeout
        - /problems/length-required
        - /problems/body-too-large
        - /problems/message-too-large
        - /problems/too-many-messages
        - /problems/url-too-long
        - /problems/headers-too-large
        - /problems/unsupported-transfer-encoding
        - /problems/unsupported-http-version
        - /problems/too-many-connections
        - /problems/invalid-body
        - /problems/invalid-field
        - /problems/key-reused
        - /problems/foreign-page
        - /problems/too-many-copies
        - /problems/conflicting-parameters
        - /problems/invalid-filter
        - /problems/no-such-member
        - /problems/no-successor
        - /problems/precondition-failed
        - /problems/last-differs
        - /problems/primary-known
        - /problems/other-epoch
        - /problems/not-promotable
        - /problems/loss-not-accepted
        - /problems/promoted-apart
        - /problems/member-exists
        - /problems/membership-refused
        - /problems/unknown-host
        - /problems/another-cluster
        - /problems/foreign-peer
        - /problems/not-primary
        - /problems/no-primary
        - /problems/not-a-member
        - /problems/no-quorum
        - /problems/too-few-copies
        - /problems/forming
        - /problems/overwritten
        - /problems/change-under-way
        - /problems/member-behind
        - /problems/transfer-under-way
        - /problems/transfer-failed
        - /problems/promotion-too-soon
        - /problems/overloaded
        - /problems/stopping
        - /problems/not-caught-up
        - /problems/peer-not-ready
        - /problems/repairing
        - /problems/indexing
        - /problems/history-differs
        - /problems/disk-full
        - /problems/recipient-full
        - /problems/timed-out
        - /problems/storage-failure
        - /problems/backup-in-progress
        - /problems/token-missing
        - /problems/token-invalid
        - /problems/token-expired
        - /problems/token-revoked
        - /problems/tls-required
        - /problems/peers-only
        - /problems/scope-missing
        - /problems/rate-limited
        - /problems/no-such-consumer
        - /problems/no-such-recurring-message
        - /problems/consumer-differs
        - /problems/position-differs
        - /problems/lease-lost
        - /problems/state-full
        - /problems/no-such-hook
        - /problems/signature-invalid
        - /problems/no-such-rule
        - /problems/measuring
        - /problems/not-on-this-engine
        - /problems/engine-unavailable

  # Each response lists its problem types in x-problems.
  responses:
    Healthy:
      description: All checks passed. With `verbose`, the body lists them.
      content:
        text/plain:
          schema: { type: string }
          example: |
            ok
    ToPrimary:
      description: A redirect to the primary, from a node with `--not-primary redirect`.
      headers:
        Location: { $ref: '#/components/headers/Location' }
        Primary: { $ref: '#/components/headers/Primary' }
    Rejected:
      description: The request is malformed, too large, too slow or misdirected. All operations share these errors.
      x-statuses:
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    BadRequest:
      description: The request is malformed or has an invalid parameter. A URL must not contain `%00`.
      x-problems:
        [bad-request, empty-body, malformed-json, unknown-parameter, invalid-parameter, invalid-key, not-supported-yet]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NotModified:
      description: The client's cached copy is current.
      headers:
        Consistency: { $ref: '#/components/headers/Consistency' }
        ETag: { $ref: '#/components/headers/ETag' }
        Cache-Control: { $ref: '#/components/headers/Cache-Control' }
    Unauthorized:
      description: The token is missing, invalid, expired or revoked.
      x-problems: [token-missing, token-invalid, token-expired, token-revoked]
      headers:
        WWW-Authenticate: { description: Always `Bearer`., schema: { type: string } }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    Forbidden:
      description: The request lacks TLS, a scope or a node certificate, or comes from an origin that is not allowed.
      x-problems: [foreign-page, tls-required, peers-only, scope-missing]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    RateLimited:
      description: |
        A limit of the token's subject or issuer is exceeded, the rate of unverified webhooks, or the share of batches
        in the idempotency keys.
      x-problems: [rate-limited]
      headers:
        Retry-After: { description: Seconds to wait., schema: { type: integer, format: int64 } }
        RateLimit:
          description: |
            The exceeded limit, such as `"rate";r=0;t=2`. The others are `streams`, `consumers`, `open`,
            `revocations`, `batch-keys`, and the daily allowances `stored`, `keys`, `schedules` and `deletions`.
            `issuer-` before a name means the total of the token's issuer.
          schema: { type: string }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    BackupInProgress:
      description: The node is serving another backup, or the token's rate limit is exceeded.
      x-problems: [backup-in-progress, rate-limited]
      headers:
        Retry-After: { description: Seconds to wait., schema: { type: integer, format: int64 } }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchPath:
      description: The path does not exist.
      x-problems: [no-such-path]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchMessage:
      description: No message has this ID.
      x-problems: [no-such-message]
      headers:
        Consistency: { $ref: '#/components/headers/Consistency' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoLongerKept:
      description: |
        The message is no longer retained. For a list, messages between `after` and `firstId` were deleted, and you may
        have missed some. Resume with `after` set to one less than `firstId`, which a list reports even if the log is empty. A message that was lost in a restore, a salvage or a forced promotion gets this status too.
      x-problems: [no-longer-kept]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchProblem:
      description: No problem has this name.
      x-problems: [no-such-problem]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    MethodNotAllowed:
      description: The path does not support this method.
      x-problems: [method-not-allowed]
      headers:
        Allow: { $ref: '#/components/headers/Allow' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    RequestTimeout:
      description: The server did not receive the complete request within 30 s.
      x-problems: [request-timeout]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    ForeignPeer:
      description: The RPC is from another cluster or an unknown member.
      x-problems: [foreign-peer]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    PreconditionFailed:
      description: The condition in `If-Match` or `If-None-Match` is false. Writable resources have no entity tags.
      x-problems: [precondition-failed]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    LastDiffers:
      description: The recipient's last message is not the one in `ifLast`; see `lastId`. Nothing was stored.
      x-problems: [last-differs]
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/last-differs
            title: The recipient has another last message
            status: 409
            detail: The recipient's last message is 42, but ifLast is 41.
            instance: /messages
            outcome: not-accepted
            lastId: 42
    LengthRequired:
      description: A request with `Content-Type` needs `Content-Length` or chunked encoding.
      x-problems: [length-required]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    BodyTooLarge:
      description: The body size, the size of `content` or the number of messages exceeds `limit`.
      x-problems: [body-too-large, message-too-large, too-many-messages]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    URLTooLong:
      description: The URL exceeds 8 KiB.
      x-problems: [url-too-long]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    UnsupportedMediaType:
      description: The endpoint does not support this `Content-Type`, charset or `Content-Encoding`.
      x-problems: [unsupported-media-type]
      headers:
        Accept: { $ref: '#/components/headers/Accept' }
        Accept-Encoding: { $ref: '#/components/headers/Accept-Encoding' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    Misdirected:
      description: |
        The `Host` is not allowed, or `Tandem-Cluster` names a different cluster. With `--not-primary reject`, a node
        also returns this status if the request needs the primary, which it names in `primary`.
      x-problems: [unknown-host, another-cluster, not-primary]
      headers:
        Primary: { $ref: '#/components/headers/Primary' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    InvalidContent:
      description: |
        A field is missing, invalid, unknown or read-only; see `field` and, for a batch, `position`. This status is also
        returned if `copies` is too high, parameters conflict, or the idempotency key was used for a different request.
      x-problems: [invalid-body, invalid-field, key-reused, too-many-copies, conflicting-parameters, not-on-this-engine]
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/invalid-field
            title: Invalid field
            status: 422
            detail: The field timestamp is set by the server; leave it out.
            instance: /messages
            outcome: not-accepted
            field: timestamp
    ConflictingParameters:
      description: The parameters named in `detail` are an invalid filter, cannot be combined, or need a cluster.
      x-problems: [conflicting-parameters, invalid-filter, not-on-this-engine]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    InvalidFields:
      description: The field named in `field` is missing, invalid or unknown.
      x-problems: [invalid-body, invalid-field]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    Done:
      description: The change is committed.
      headers:
        Cache-Control: { $ref: '#/components/headers/Cache-Control' }
        Durability: { $ref: '#/components/headers/Durability' }
        Primary: { $ref: '#/components/headers/Primary' }
    NoSuchConsumer:
      description: No consumer has this name, or the token may not use it.
      x-problems: [no-such-consumer]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchTarget:
      description: A change names a consumer or a rule that does not exist.
      x-problems: [no-such-consumer, no-such-rule]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchJob:
      description: The consumer does not exist, the ID is not a message, or the message does not match the filter.
      x-problems: [no-such-consumer, no-such-message]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchHook:
      description: No hook has this name.
      x-problems: [no-such-hook]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    InvalidSignature:
      description: The signature is missing, wrong or too old, or the hook's creator is revoked. Nothing was stored.
      x-problems: [signature-invalid, token-revoked]
      headers:
        WWW-Authenticate: { description: '`Signature`, or `Bearer` after a revocation.', schema: { type: string } }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchRecurring:
      description: No recurring message has this name, or the token may not use it.
      x-problems: [no-such-recurring-message]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    ConsumerConflict:
      description: The consumer's filter, position or leases are not what the request expects. Nothing changed.
      x-problems: [consumer-differs, position-differs, lease-lost]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    ConsumerUnavailable:
      description: The operation is temporarily unavailable. Nothing changed, so a retry is safe.
      x-problems:
        [no-primary, not-a-member, no-quorum, too-few-copies, forming, repairing, indexing, history-differs,
          overwritten, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchRule:
      description: No retention rule has this name.
      x-problems: [no-such-rule]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    UsageUnavailable:
      description: There is no primary, or it has not finished its first count. Retry later.
      x-problems: [measuring, no-primary, not-a-member, forming, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuchMember:
      description: No member has this name.
      x-problems: [no-such-member]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    MembershipConflict:
      description: Another member has this name, URL or incarnation, or the resulting membership would be invalid.
      x-problems: [member-exists, membership-refused]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NoSuccessor:
      description: The target cannot become the primary, or no voter is eligible.
      x-problems: [no-successor]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    NotPromoted:
      description: The node is not eligible, the epoch does not match, or `acceptLoss` is required. Nothing changed.
      x-problems: [primary-known, other-epoch, not-promotable, loss-not-accepted, promoted-apart]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    HeadersTooLarge:
      description: The request has more than 100 headers, or they exceed 16 KiB.
      x-problems: [headers-too-large]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    StorageFailure:
      description: The node cannot read from its disk.
      x-problems: [storage-failure]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    UnsupportedTransferEncoding:
      description: The only supported `Transfer-Encoding` is `chunked`.
      x-problems: [unsupported-transfer-encoding]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    UnsupportedVersion:
      description: The server supports only HTTP/1.0 and HTTP/1.1.
      x-problems: [unsupported-http-version]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    WriteUnavailable:
      description: The cluster cannot accept the write at the moment. Nothing was stored, so a retry is safe.
      x-problems:
        [no-primary, not-a-member, no-quorum, too-few-copies, forming, repairing, overwritten, overloaded, stopping,
          too-many-connections, engine-unavailable, indexing, not-caught-up]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/no-primary
            title: No primary available
            status: 503
            detail: No primary became available within --hold. Retry, or check /status.
            instance: /messages
            outcome: not-accepted
    ChangeUnavailable:
      description: The operation is temporarily unavailable. Nothing changed, so a retry is safe.
      x-problems:
        [no-primary, no-quorum, forming, overwritten, overloaded, stopping, change-under-way, member-behind,
          too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    TransferUnavailable:
      description: The operation is temporarily unavailable. Nothing changed, so a retry is safe.
      x-problems:
        [no-primary, no-quorum, forming, repairing, overloaded, stopping, transfer-under-way, transfer-failed,
          too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    PromotionUnavailable:
      description: The operation is temporarily unavailable. Nothing changed, so a retry is safe.
      x-problems: [promotion-too-soon, no-primary, no-quorum, forming, repairing, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    ReadUnavailable:
      description: The node cannot serve the read at the moment. Retry later or on another node.
      x-problems:
        [no-primary, not-a-member, no-quorum, forming, repairing, indexing, history-differs, overloaded, stopping,
          not-caught-up, too-many-connections, engine-unavailable]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    Unavailable:
      description: The node is overloaded, has too many connections, or is shutting down.
      x-problems: [overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    PeerNotReady:
      description: The node is starting, overloaded or shutting down.
      x-problems: [peer-not-ready, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    TimedOut:
      description: |
        The request exceeded `--request-timeout` (default 5 s), or the connection to the primary failed. A write may or
        may not be stored, so its `outcome` is `unknown`.
      x-problems: [timed-out]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
    DiskFull:
      description: Too few nodes have free disk space, or a recipient or the consumer state is full. Nothing was stored.
      x-problems: [disk-full, recipient-full, state-full]
      content: { application/problem+json: { schema: { $ref: '#/components/schemas/Problem' } } }
