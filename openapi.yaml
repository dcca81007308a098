openapi: 3.1.0
info:
  title: Tandem
  version: 0.1.0
  summary: A fault-tolerant messaging service.
  license: { name: Apache License 2.0, identifier: Apache-2.0 }
  description: |
    Send a message and read it back:

    ```
    curl -i http://127.0.0.1:12345/messages -H 'Content-Type: application/json' \
         -d '{"sender":"alice","recipient":"bob","content":"hello"}'
    curl -i 'http://127.0.0.1:12345/messages?recipient=bob'
    ```

    **201 means stored**: on disk on as many machines as the header field `Durability` says.

    **Any node answers.** A node that is not the primary answers reads itself, linearizable ones once the primary has
    told it how far they must see. It passes writes on to the primary (`--not-primary forward`, the default; the
    answer then carries `Primary`), redirects to it (`redirect`: 307) or names it (`reject`: 421). While no primary is
    known the request is held up to `--hold` (2 s), then refused (503); at once, where too few nodes can be reached to
    elect one. A witness has no messages: it treats reads like writes, stale ones too; so does, with linearizable
    ones, a node that is thousands of messages behind.

    **Errors** are `application/problem+json` (RFC 9457). `type` leads to an explanation on the same node. On every
    write `outcome` says what became of it: `not-accepted` (nothing is stored and nothing of it ever will be: safe to send
    again) or `unknown`. **503 is always `not-accepted`, 504 is always `unknown`.**

    **Sending again.** With an `Idempotency-Key` the same message is stored once, however often it is sent. Without one,
    look whether it is there before you send again after 504.

    **Following.** `GET /messages` gives what there is; with `wait=20s` it waits for the next message; with `Accept:
    text/event-stream` (or `follow=true`, as lines) messages come as they are stored, on any node.

    **Web pages** may use a node from their own origin, and from those given with `--cors-origin`.

    **Hosts.** A node answers for every IP address, and for the host names it knows: `localhost`, its advertised one and
    those given with `--host`; for others 421. A web page elsewhere can't drive it by a name of its own.

    **Methods.** Where there is GET there is HEAD. Everything answers OPTIONS with 204 and `Allow`, `/readyz` only while
    the node is ready. Other methods: 405 and `Allow`. Paths that are not here: 404.

    **Unknown parameters and fields** are errors (400, 422), never ignored.

    **Limits of the server.** Every call lists what the server itself may answer before it looks at the path: 400 (not
    HTTP; more than 100 parameters), 408 (not arrived within 30 s), 411, 413 (a body larger than any call takes), 414
    (more than 8 KiB of URL), 431 (more than 100 header fields, or 16 KiB of them), 501 (a `Transfer-Encoding` other than
    `chunked`), 503 `too-many-connections`, 505 (not HTTP/1.x). They are problems like all others, nothing is stored, and
    most close the connection.

    **HTML.** On a connection that was used before, some requests that are not HTTP are answered by the HTTP library,
    which then does not say whose request it refuses: 400 for a request line that is not HTTP/1.x and for a header line
    without a colon, 414 beyond 32 KiB of URL, 505 for another version. Where several clients are in the middle of a
    request at that moment, also 431 beyond the library's 32 KiB of memory, 400 and 413 for broken chunks. Their body is
    HTML and the connection ends. A connection's first request never gets them.

servers:
  - url: http://127.0.0.1:12345
    description: the primary, by convention
  - url: http://127.0.0.1:12346
    description: the backup, by convention

tags:
  - name: messages
    description: What clients do.
  - name: administration
    description: What operators do. Each call names what it means to change; any node passes it on to the primary.
  - name: operation
    description: How the node and the cluster are.
  - name: documents
    description: What this is and what errors mean.
  - name: internal
    description: |
      Between the nodes of one cluster only. The bodies are not a public interface and change between versions; each
      names its cluster, its sender and its receiver, and a node that does not know them answers 409.

paths:
  /:
    get:
      operationId: getHome
      tags: [documents]
      summary: What this is, how the node is, and a first command.
      description: |
        HTML for browsers, else text.

        ```
        curl -s http://127.0.0.1:12345/
        ```
      responses:
        '200':
          description: A page.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Content-Security-Policy: { $ref: '#/components/headers/Content-Security-Policy' }
            Vary: { $ref: '#/components/headers/Vary' }
          content:
            text/html:
              schema: { type: string }
            text/plain:
              schema: { type: string }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /messages:
    post:
      operationId: sendMessage
      tags: [messages]
      summary: Send a message, or several at once.
      description: |
        Answers when the message is on disk on a majority of the voters, on `copies` of them and on at least
        `--min-copies`. In a pair with a witness that is on both voters; while one of them is out for longer than
        `--degrade-after`, on the other alone, and `Durability` says `copies=1`. Ask for `copies=2` to get 503 instead.

        ```
        curl -i http://127.0.0.1:12345/messages -H 'Content-Type: application/json' \
             -d '{"sender":"alice","recipient":"bob","content":"hello"}'
        curl -i 'http://127.0.0.1:12345/messages?sender=alice&recipient=bob' -H 'Content-Type: text/plain' \
             --data-binary @notes.txt
        ```
        A batch (an array, or NDJSON) is stored atomically and gets consecutive ids.

        **With `sender` and `recipient` in the URL**, any UTF-8 body is the content, byte for byte, whatever its media
        type. Two types are special: with `application/x-ndjson`, each non-blank line is the content of one message, and
        `text/plain` loses a leading byte order mark. Encode binary data as base64.

        **Without them**, the body can also be an HTML form (`application/x-www-form-urlencoded` or
        `multipart/form-data`) with the fields of `Draft`.

        Any body can be sent with `Content-Encoding: gzip`. The size limit also applies after decompression.

        **With an `Idempotency-Key`**, sending the same again gives the same reply, after a failover or a restart too,
        with `Idempotency-Replayed: true`; something else under the same key is refused. The cluster knows the last
        1 000 000 keys; after a restart of a node, those in the last GiB of its log. One key covers all messages of a
        request. All senders share one set of keys: use UUIDs, or prefix each key with the sender's name.
      parameters:
        - $ref: '#/components/parameters/copies'
        - $ref: '#/components/parameters/textSender'
        - $ref: '#/components/parameters/textRecipient'
        - $ref: '#/components/parameters/textExpires'
        - $ref: '#/components/parameters/Idempotency-Key'
        - $ref: '#/components/parameters/Prefer'
      requestBody:
        required: true
        description: |
          At most six times `--max-message` (1 MiB) and 16 KiB: room for a greatest message with every byte escaped. At
          most `--max-batch` (1000) messages.
        content:
          application/json:
            schema:
              anyOf:
                - $ref: '#/components/schemas/Draft'
                - { type: array, minItems: 1, maxItems: 10000, items: { $ref: '#/components/schemas/Draft' } }
            example: { sender: alice, recipient: bob, content: hello }
          application/x-ndjson:
            schema:
              type: array
              description: One message a line.
              minItems: 1
              maxItems: 10000
              items: { $ref: '#/components/schemas/Draft' }
            example:
              - { sender: alice, recipient: bob, content: hello }
              - { sender: alice, recipient: bob, content: "are you there?" }
          text/plain:
            schema: { type: string, description: 'The content, as it is.' }
            example: hello
      responses:
        '201':
          description: Stored.
          headers:
            Location: { $ref: '#/components/headers/Location' }
            Durability: { $ref: '#/components/headers/Durability' }
            Preference-Applied: { $ref: '#/components/headers/Preference-Applied' }
            Idempotency-Replayed: { $ref: '#/components/headers/Idempotency-Replayed' }
            Primary: { $ref: '#/components/headers/Primary' }
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: '#/components/schemas/Message'
                  - $ref: '#/components/schemas/MessageID'
                  - { type: array, items: { $ref: '#/components/schemas/Message' } }
                  - { type: array, items: { $ref: '#/components/schemas/MessageID' } }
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
                  summary: 'with Prefer: return=minimal'
                  value: { id: 1042 }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '403': { $ref: '#/components/responses/ForeignPage' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidContent' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
        '507': { $ref: '#/components/responses/DiskFull' }
    get:
      operationId: receiveMessages
      tags: [messages]
      summary: Read messages, in the order of their ids or the newest first.
      description: |
        ```
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&after=1042&limit=10'
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&order=desc&limit=10'
        curl -i 'http://127.0.0.1:12345/messages?recipient=bob&after=1042&wait=20s'
        curl -N 'http://127.0.0.1:12345/messages?recipient=bob&follow=true'
        curl -N 'http://127.0.0.1:12345/messages?recipient=bob&after=latest' -H 'Accept: text/event-stream'
        ```
        `next` is where to go on, with everything else as it was asked for. In ascending order that holds also when
        `more` is false: ask it later for what has come since. A page may hold fewer messages than `limit`, even none,
        and still say `more`: where 100 000 entries were looked at in vain.

        **Event streams** (`Accept: text/event-stream`) and lines without end (`follow=true`) give what is stored, then
        each message as it is committed, with the filters and a beginning (`after`, `since`), and no other parameters.
        Each event is named `message`, has the message as its data and a name of its own as its `id`: sent back in
        `Last-Event-ID`, as browsers do by themselves, any node goes on after it, with nothing lost and nothing twice. An
        event `gap`, or a line `{"gap":{"through":1042}}`, says that messages up to that id were removed meanwhile. Every
        15 s of silence brings a comment, or an empty line.
        A node that stops, or has not heard of a primary for 3 s, ends its streams: go on at another one.
      parameters:
        - $ref: '#/components/parameters/recipient'
        - $ref: '#/components/parameters/sender'
        - $ref: '#/components/parameters/after'
        - $ref: '#/components/parameters/since'
        - $ref: '#/components/parameters/before'
        - $ref: '#/components/parameters/order'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/min_id'
        - $ref: '#/components/parameters/wait'
        - $ref: '#/components/parameters/follow'
        - $ref: '#/components/parameters/positions'
        - $ref: '#/components/parameters/lastEventId'
        - $ref: '#/components/parameters/Last-Event-ID'
      responses:
        '200':
          description: A page of messages.
          headers:
            Link: { $ref: '#/components/headers/Link' }
            Consistency: { $ref: '#/components/headers/Consistency' }
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
            Vary: { $ref: '#/components/headers/Vary' }
            X-Accel-Buffering: { $ref: '#/components/headers/X-Accel-Buffering' }
            Last-Event-ID: { $ref: '#/components/headers/Last-Event-ID' }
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
              schema: { type: string, description: One message a line. }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '410': { $ref: '#/components/responses/NoLongerKept' }
        '422': { $ref: '#/components/responses/ConflictingParameters' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /messages/{id}:
    get:
      operationId: receiveMessage
      tags: [messages]
      summary: Read one message.
      description: |
        Messages never change: any node that has this one answers. A node that has not makes sure before it says 404,
        unless `consistency=stale`. A witness has none, and always asks the primary.

        ```
        curl -i http://127.0.0.1:12345/messages/1042
        ```
      parameters:
        - $ref: '#/components/parameters/id'
        - $ref: '#/components/parameters/consistency'
        - $ref: '#/components/parameters/If-None-Match'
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
              schema: { $ref: '#/components/schemas/Message' }
              example:
                id: 1042
                sender: alice
                recipient: bob
                content: hello
                timestamp: '2026-11-23T18:36:54.120Z'
                hlc: 019ab1f3c2580000
        '304': { $ref: '#/components/responses/NotModified' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchMessage' }
        '410': { $ref: '#/components/responses/NoLongerKept' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '500': { $ref: '#/components/responses/StorageFailure' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/ReadUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /members:
    get:
      operationId: listMembers
      tags: [administration]
      summary: Who belongs to the cluster.
      description: |
        As the log of the node asked has it. A change counts as soon as it is in the log.

        ```
        curl -s http://127.0.0.1:12345/members
        ```
      responses:
        '200':
          description: The members, by name.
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
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
    post:
      operationId: setMember
      tags: [administration]
      summary: Add a member, promote or demote it, or say where it is reached now.
      description: |
        The body says what the member named in it is to be, and may leave out what is to stay. One step a request:
        202 where it was made and another one is left, such as making a voter of the learner that was added; then send
        the same again. Sending what is so already does no harm.

        A node started with `tandem serve --join URL` asks this by itself.

        ```
        curl -i http://127.0.0.1:12345/members -H 'Content-Type: application/json' -d '{"id":"d","kind":"voter"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/MemberWish' }
            example: { id: d, kind: voter, url: 'http://127.0.0.1:12348', incarnation: 91c7a3c05f0d2e4b }
      responses:
        '200':
          description: The member is as wished, now or already.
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
          description: It was added, and is as wished.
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
          description: One step is made, and another is left.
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
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
    delete:
      operationId: removeMember
      tags: [administration]
      summary: Remove a member.
      description: |
        For good: the node removed goes on answering stale reads until it is stopped, but takes no part any more. Also
        the primary can be removed: it hands over.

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
          description: It was removed; the member as it was.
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
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /members/{id}:
    delete:
      operationId: removeNamedMember
      tags: [administration]
      summary: Remove a member, named in the path.
      description: |
        The same as `DELETE /members`, without a body.

        ```
        curl -i -X DELETE http://127.0.0.1:12345/members/d
        ```
      parameters:
        - $ref: '#/components/parameters/memberName'
        - $ref: '#/components/parameters/incarnation'
      responses:
        '200':
          description: It was removed; the member as it was.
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
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/MembershipConflict' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/ChangeUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /leader:
    post:
      operationId: transferLeader
      tags: [administration]
      summary: Make another node the primary.
      description: |
        A planned change, for maintenance: the primary brings its successor up to date and hands over. Requests that
        arrive meanwhile wait; none is lost. Answers once the successor is the primary.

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
          description: It is the primary now, or was already.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/LeaderReport' }
              example:
                leader: { id: b, url: 'http://127.0.0.1:12346' }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchMember' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/NoSuccessor' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/TransferUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /promote:
    post:
      operationId: promote
      tags: [administration]
      summary: Let this node go on alone, where too many others are lost.
      description: |
        For a cluster that can't elect a primary any more: a pair that lost one node, three that lost two, a pair with a
        witness whose primary was lost while it worked alone. The node asked, and no other, becomes the primary and the
        only voter, in a new epoch. The other members are learners then; those that voted catch up when they come back,
        and vote again by themselves, unless they hold what the survivor lacks. A witness is no member any more.

        In a pair nothing that was acknowledged is lost. Where others could acknowledge without this node, messages may
        be missing: 409 says after which id, until `acceptLoss` is true. Never promote two nodes: when they meet, both
        stop, and one has to be given up (`/problems/promoted-apart`).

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
          description: It is the primary now, alone.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/PromotionReport' }
              example: { epoch: 1, mayLackAfter: null }
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/NotPromoted' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/PromotionUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /retention:
    get:
      operationId: showRetention
      tags: [administration]
      summary: How long the cluster keeps its messages.
      description: |
        As this node knows it, at once, also without a primary.

        ```
        curl -s http://127.0.0.1:12345/retention
        ```
      responses:
        '200':
          description: The limits; null where there is none.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Retention' }
              example: { maxAge: 7d, maxMessages: 1000000, maxBytes: null }
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
    put:
      operationId: setRetention
      tags: [administration]
      summary: Set how long the cluster keeps its messages.
      description: |
        Once there is more than any of the limits allows, the oldest messages go, on every node: within a second or two
        nobody is given them any more, and their room on the disks comes back by whole files of the log. What is left
        out, or null, has no limit. Messages that were stored together go together. Also works, and helps, while disks
        are full.

        ```
        curl -i -X PUT http://127.0.0.1:12345/retention -H 'Content-Type: application/json' -d '{"maxAge":"7d"}'
        ```
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/RetentionWish' }
            example: { maxAge: 7d, maxMessages: 1000000 }
      responses:
        '200':
          description: The limits that count from now on.
          headers:
            Primary: { $ref: '#/components/headers/Primary' }
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Retention' }
              example: { maxAge: 7d, maxMessages: 1000000, maxBytes: null }
        '307': { $ref: '#/components/responses/ToPrimary' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '412': { $ref: '#/components/responses/PreconditionFailed' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '422': { $ref: '#/components/responses/InvalidFields' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/WriteUnavailable' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /status:
    get:
      operationId: getStatus
      tags: [operation]
      summary: The node and the cluster as this node sees them.
      description: |
        Every node answers at once, always: also without a primary, and while starting or forming.

        ```
        curl -s http://127.0.0.1:12345/status
        ```
      responses:
        '200':
          description: How things stand.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Status' }
              example:
                node:
                  id: a
                  incarnation: 5d0c4b7a1e9f8360
                  url: http://127.0.0.1:12345
                  kind: voter
                  version: 0.1.0
                  uptimeSeconds: 4711
                cluster: { id: 3f9a1c0e5b7d42688a0f3e21c4d5b697, epoch: 0, format: 2 }
                role: primary
                state: leader
                term: 3
                leader: { id: a, url: 'http://127.0.0.1:12345' }
                lastIndex: 1050
                lastTerm: 3
                commitIndex: 1050
                appliedIndex: 1050
                firstId: 3
                lastId: 1050
                messages: 1046
                idempotencyKeys: { known: 1046, limit: 1000000 }
                degraded: false
                members:
                  - id: a
                    url: http://127.0.0.1:12345
                    kind: voter
                    matchIndex: 1050
                    lagEntries: 0
                    lastContactMs: 0
                    clockOffsetMs: 0
                    reachable: true
                clock: { hlc: 019ab1f3c2580000, synchronized: true, offsetMs: 0.012, maxErrorMs: 3.5 }
                storage: { bytes: 134217728, freeBytes: 53687091200, fsyncMsP99: 0.41, scrubs: 3, damagedEntries: 0,
                  repairedEntries: 0 }
                problems: []
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /livez:
    get:
      operationId: getLiveness
      tags: [operation]
      summary: Whether the process lives. If not, restart it.
      description: |
        ```
        curl -i 'http://127.0.0.1:12345/livez?verbose'
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromLivez'
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /readyz:
    get:
      operationId: getReadiness
      tags: [operation]
      summary: Whether requests should be sent to this node.
      description: |
        Checks `running`, `formed`, `whole`, `indexed`, `leader` and `caught-up`.

        ```
        curl -i 'http://127.0.0.1:12345/readyz?verbose'
        curl -i 'http://127.0.0.1:12345/readyz?exclude=leader'
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromReadyz'
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503':
          description: Not ready; the lines that begin with `[-]` say why. Or the node takes no more connections.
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
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
    options:
      operationId: checkReadiness
      tags: [operation]
      summary: The same, as load balancers ask by default.
      description: |
        ```
        curl -i -X OPTIONS http://127.0.0.1:12345/readyz
        ```
      parameters:
        - $ref: '#/components/parameters/verbose'
        - $ref: '#/components/parameters/excludeFromReadyz'
      responses:
        '204':
          description: Yes.
          headers:
            Allow: { $ref: '#/components/headers/Allow' }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503':
          description: Not ready; the lines that begin with `[-]` say why. Or the node takes no more connections.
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
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /metrics:
    get:
      operationId: getMetrics
      tags: [operation]
      summary: The same and more, for Prometheus.
      description: |
        Times and counts of requests, and what `/status` says of the node, its log and its members, in the text format of
        Prometheus.

        ```
        curl -s http://127.0.0.1:12345/metrics
        ```
      responses:
        '200':
          description: Metrics.
          headers:
            Cache-Control: { $ref: '#/components/headers/Cache-Control' }
          content:
            text/plain:
              schema: { type: string }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /version:
    get:
      operationId: getVersion
      tags: [documents]
      summary: What answers here.
      description: |
        ```
        curl -s http://127.0.0.1:12345/version
        ```
      responses:
        '200':
          description: Name and version.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Version' }
              example: { name: tandem, version: 0.1.0 }
        '400': { $ref: '#/components/responses/BadRequest' }
        '406': { $ref: '#/components/responses/NotAcceptable' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      tags: [documents]
      summary: This file.
      description: |
        ```
        curl -s http://127.0.0.1:12345/openapi.yaml
        ```
      responses:
        '200':
          description: OpenAPI 3.1.
          content:
            application/yaml:
              schema: {}
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /problems/{name}:
    get:
      operationId: getProblem
      tags: [documents]
      summary: What an error means and what to do about it.
      description: |
        Where `type` of a problem leads; also what is listed in `problems` of `/status`.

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
        '400': { $ref: '#/components/responses/BadRequest' }
        '404': { $ref: '#/components/responses/NoSuchProblem' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '421': { $ref: '#/components/responses/Misdirected' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/Unavailable' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }

  /replicate:
    post:
      operationId: replicate
      tags: [internal]
      summary: Entries and heartbeats from the primary.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: &peerResponses
        '200':
          description: The answer.
          headers:
            Content-Digest: { $ref: '#/components/headers/Content-Digest' }
          content:
            application/json:
              schema: { type: object }
        '400': { $ref: '#/components/responses/BadRequest' }
        '408': { $ref: '#/components/responses/RequestTimeout' }
        '409': { $ref: '#/components/responses/ForeignPeer' }
        '411': { $ref: '#/components/responses/LengthRequired' }
        '413': { $ref: '#/components/responses/BodyTooLarge' }
        '414': { $ref: '#/components/responses/URLTooLong' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '431': { $ref: '#/components/responses/HeadersTooLarge' }
        '501': { $ref: '#/components/responses/UnsupportedTransferEncoding' }
        '503': { $ref: '#/components/responses/PeerNotReady' }
        '504': { $ref: '#/components/responses/TimedOut' }
        '505': { $ref: '#/components/responses/UnsupportedVersion' }
  /vote:
    post:
      operationId: vote
      tags: [internal]
      summary: Votes and pre-votes for a candidate.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses
  /read-index:
    post:
      operationId: readIndex
      tags: [internal]
      summary: A backup asks the primary how far a linearizable read must see.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses
  /take-over:
    post:
      operationId: takeOver
      tags: [internal]
      summary: The primary hands its office over to the backup asked.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses
  /snapshot:
    post:
      operationId: snapshot
      tags: [internal]
      summary: The state that the primary's log begins with.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses
  /repair:
    post:
      operationId: repair
      tags: [internal]
      summary: Copies of entries that the disk of the node that asks has lost.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses
  /form:
    post:
      operationId: form
      tags: [internal]
      summary: The forming of a new cluster.
      requestBody: { $ref: '#/components/requestBodies/Peer' }
      responses: *peerResponses

components:
  parameters:
    copies:
      name: copies
      in: query
      description: |
        On how many voters the message must be on disk before 201. Fewer at hand: 503 before anything is proposed. More
        than there are voters that hold messages: 422. `--min-copies` counts where it is more.
      schema: { type: integer, minimum: 1, maximum: 65535 }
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
        What this request is known by, so that the same can be sent again: 1 to 255 visible ASCII characters and spaces,
        in quotes or not. A random UUID is a good one.
      schema: { type: string, minLength: 1, maxLength: 255, pattern: '^[!-~]([ -~]*[!-~])?$' }
      example: 6f1c2a52-90f4-4d3c-8f4b-0d0e2b5a7c11
    If-None-Match:
      name: If-None-Match
      in: header
      description: The `ETag` of what the client has; where that is still right, the answer is 304.
      schema: { type: string }
    Last-Event-ID:
      name: Last-Event-ID
      in: header
      description: In event streams, the `id` of the last event that came. Counts before `after`.
      schema: { type: string, pattern: '^([0-9]{1,18}(\.[0-9]{1,18})?)?$' }
      example: '1042'
    since:
      name: since
      in: query
      description: |
        Only messages that are not older: a time, a day, or how long ago (`10m`, `2h`, `7d`), by the messages' own
        timestamps. With a future time, earlier messages are skipped even if they arrive during a wait or a stream.
        Excludes `after`.
      schema:
        anyOf:
          - { type: string, pattern: '^[1-9][0-9]{0,2}[smhd]$' }
          - type: string
            description: A day, or a time in RFC 3339.
            pattern: '^20[0-9]{2}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)(T([01][0-9]|2[0-3])(:[0-5][0-9]){2}(\.[0-9]{1,9})?(Z|[+-](0[0-9]|1[0-4]):[0-5][0-9]))?$'
      example: 10m
    wait:
      name: wait
      in: query
      description: |
        How long to wait if there is no message. Up to 60 s is accepted, but the node returns an empty page after at most
        45 s, before proxies time out, or earlier if it stops or loses its primary. Excludes `before` and `order=desc`.
        The default is 0.
      schema: { type: string, pattern: '^([0-9]|[1-5][0-9]|60)s$' }
      example: 20s
    follow:
      name: follow
      in: query
      description: Messages without end, one a line, or as events. The default is `false`.
      schema: { type: string, enum: ['true', 'false'] }
    positions:
      name: positions
      in: query
      description: |
        With `follow=true`, adds lines such as `{"position":{"through":1042}}`. Resume with `after=1042`, so that the
        deletion of other recipients' messages is not reported as a gap.
      schema: { type: string, enum: ['true', 'false'] }
    lastEventId:
      name: lastEventId
      in: query
      description: For streams, the same as the `Last-Event-ID` header, which takes precedence.
      schema: { type: string, pattern: '^([0-9]{1,18}(\.[0-9]{1,18})?)?$' }
    Prefer:
      name: Prefer
      in: header
      description: |
        `return=minimal`: only the id in the answer (RFC 7240).
      schema: { type: string }
      example: return=minimal
    recipient:
      name: recipient
      in: query
      description: Only messages for this recipient.
      schema: { $ref: '#/components/schemas/Party' }
    sender:
      name: sender
      in: query
      description: Only messages from this sender.
      schema: { $ref: '#/components/schemas/Party' }
    after:
      name: after
      in: query
      description: |
        Only messages with a greater id. `latest`: only those that come from now on; the answer is an empty page, whose
        `next` goes on after the last id there is. Excludes `before` and `order=desc`.
      schema:
        anyOf:
          - { type: integer, format: int64, minimum: 0 }
          - { type: string, enum: [latest] }
    before:
      name: before
      in: query
      description: Only messages with a smaller id. Must be greater than `after`.
      schema: { type: integer, format: int64, minimum: 1 }
    order:
      name: order
      in: query
      description: '`asc` (the default): the oldest first. `desc`: the newest first; the last page has the oldest.'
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
        `linearizable`: everything that was acknowledged before the read began is in it; needs a primary that reaches a
        majority. `stale`: what this node has applied, at once; from a witness, what the primary has applied.
        The default is `linearizable`.
      schema: { type: string, enum: [linearizable, stale] }
    min_id:
      name: min_id
      in: query
      description: |
        The node answers once it has applied this id, for example that of your own message. Not within `--hold`: 503.
      schema: { type: integer, format: int64, minimum: 0 }
    id:
      name: id
      in: path
      required: true
      description: "A message's id. Not a number: 400."
      schema: { type: integer, format: int64, minimum: 0 }
    name:
      name: name
      in: path
      required: true
      description: The last part of a problem's `type`, or the name of a problem in `/status`.
      schema: { type: string }
      example: no-primary
    memberName:
      name: id
      in: path
      required: true
      description: A member's name.
      schema: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
      example: d
    incarnation:
      name: incarnation
      in: query
      description: Which node of that name; where it is another, 409.
      schema: { type: string, pattern: '^[0-9a-fA-F]{16}$' }
    verbose:
      name: verbose
      in: query
      description: One line a check, also when all pass.
      allowEmptyValue: true
      schema: { type: string }
    excludeFromLivez:
      name: exclude
      in: query
      description: A check that does not count. May be repeated.
      schema: { type: array, items: { type: string, enum: [process] } }
      explode: true
    excludeFromReadyz:
      name: exclude
      in: query
      description: A check that does not count. May be repeated.
      schema: { type: array, items: { type: string, enum: [running, formed, whole, indexed, leader, caught-up] } }
      explode: true

  requestBodies:
    Peer:
      description: 'With `Content-Digest: crc32c=:…:` (RFC 9530), the CRC-32C of it in base64; the answer has one as well. On `/replicate`, entries may follow the JSON as bytes.'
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
      description: Names what the message is.
      schema: { type: string }
      example: '"019ab1f3c2580000"'
    Idempotency-Replayed:
      description: It was stored before, under the same key, and not again.
      schema: { type: string, enum: ['true'] }
    Last-Event-ID:
      description: The position at which a stream starts. Resume from it if the stream ends before the first message.
      schema: { type: string }
      example: '1042'
    X-Accel-Buffering:
      description: Keeps a proxy from holding events back.
      schema: { type: string }
      example: 'no'
    Location:
      description: Where the message is, or the list of them.
      schema: { type: string }
      example: /messages/1042
    Durability:
      description: On disk, and on how many voters.
      schema: { type: string }
      example: fsync; copies=2
    Preference-Applied:
      description: What of `Prefer` was done.
      schema: { type: string }
      example: return=minimal
    Primary:
      description: The primary that answered, where this node passed the request on to it, or that should be asked.
      schema: { type: string, format: uri }
      example: http://127.0.0.1:12345
    Link:
      description: Where to go on (RFC 8288), the same as `next` in the body.
      schema: { type: string }
      example: </messages?recipient=bob&after=1043>; rel="next"
    Consistency:
      description: |
        What the read was: `linearizable`, or `stale` with the index the node has applied and the milliseconds since it
        last heard from a primary; `prefix` for messages without end: committed ones, in order, as this node hears of them.
      schema: { type: string }
      example: stale; applied=1042; age=12
    Cache-Control:
      description: |
        Messages never change and may be kept. This file and the pages of problems may be kept too, but must be asked for
        again; everything else must not be kept.
      schema: { type: string }
      example: no-store
    Content-Security-Policy:
      description: The page needs nothing from elsewhere.
      schema: { type: string }
    Vary:
      description: The request's fields that the answer depends on.
      schema: { type: string }
      example: Accept
    Allow:
      description: The methods that the resource has.
      schema: { type: string }
      example: POST, GET, HEAD, OPTIONS
    Accept:
      description: The media type that the body must have.
      schema: { type: string }
      example: application/json
    Accept-Encoding:
      description: 'Where the body was compressed: how it must come.'
      schema: { type: string }
      example: identity
    Retry-After:
      description: After how many seconds sending again makes sense.
      schema: { type: integer }
      example: 1

  schemas:
    Party:
      type: string
      minLength: 1
      maxLength: 256
      pattern: '^[^\u0000-\u001f\u007f-\u009f]*$'
      description: 1 to 256 bytes of UTF-8 without control characters.
      examples: [alice]
    Draft:
      type: object
      description: A message as a client sends it. The server sets the rest.
      additionalProperties: false
      required: [sender, recipient, content]
      properties:
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content:
          type: string
          description: Any text up to `--max-message` (1 MiB) of UTF-8.
        expires:
          type: [string, 'null']
          description: |
            How long the message is good for, such as `10m`, `2h` or `7d`, or until when, in RFC 3339. After that nobody
            is given it, and it is soon removed.
          examples: [10m]
    Message:
      type: object
      additionalProperties: false
      required: [id, sender, recipient, content, timestamp, hlc]
      properties:
        id:
          type: integer
          format: int64
          minimum: 1
          description: |
            Its place in the replicated log: one total order of all messages. Grows, is never used again; gaps are
            normal.
        sender: { $ref: '#/components/schemas/Party' }
        recipient: { $ref: '#/components/schemas/Party' }
        content: { type: string }
        timestamp:
          type: string
          format: date-time
          pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$'
          description: When the primary took it; UTC. Along the ids it never goes back.
        hlc:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: The hybrid logical clock behind `timestamp`; text order is clock order.
        expires:
          type: string
          format: date-time
          description: From then on nobody is given the message. Left out where it does not expire.
    MessageID:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: integer, format: int64, minimum: 1 }
    MessageList:
      type: object
      additionalProperties: false
      required: [messages, next, more]
      properties:
        messages:
          type: array
          items: { $ref: '#/components/schemas/Message' }
        next:
          type: string
          format: uri-reference
          description: The next page, also when `more` is false. It starts after the last id that the node scanned.
        more:
          type: boolean
          description: Whether there may be more now.
    MemberName:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
        incarnation:
          type: string
          pattern: '^[0-9a-fA-F]{16}$'
          description: Which node of that name; where it is another, 409.
    MemberWish:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: { type: string, minLength: 1, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$' }
        kind: { type: string, enum: [voter, learner, witness] }
        url: { type: string, format: uri, description: Where peers and clients reach it. }
        incarnation:
          type: string
          pattern: '^[0-9a-fA-F]{16}$'
          description: |
            Which node of that name: `node.incarnation` of its `/status`. A new member needs this and `url`.
    Member:
      type: object
      additionalProperties: false
      required: [id, kind, url, incarnation]
      properties:
        id: { type: string }
        kind: { type: string, enum: [voter, learner, witness] }
        url: { type: string, format: uri }
        incarnation:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: Drawn when its data directory was made.
    MemberReport:
      type: object
      additionalProperties: false
      required: [cluster, member]
      properties:
        cluster: { type: [string, 'null'] }
        member: { $ref: '#/components/schemas/Member' }
    MemberList:
      type: object
      additionalProperties: false
      required: [cluster, members]
      properties:
        cluster: { type: [string, 'null'], description: Null until the cluster is formed. }
        members:
          type: array
          items: { $ref: '#/components/schemas/Member' }
    Transfer:
      type: object
      additionalProperties: false
      properties:
        to:
          type: string
          description: The voter to take over; without it, whichever lacks least.
    Promotion:
      type: object
      additionalProperties: false
      required: [epoch]
      properties:
        epoch:
          type: integer
          format: int64
          minimum: 0
          description: As `cluster.epoch` of `/status` has it. In any other epoch nothing happens.
        acceptLoss:
          type: boolean
          default: false
          description: Promote the node even if acknowledged messages may be missing.
    PromotionReport:
      type: object
      additionalProperties: false
      required: [epoch, mayLackAfter]
      properties:
        epoch: { type: integer, format: int64, minimum: 1, description: In which the node goes on. }
        mayLackAfter:
          type: [integer, 'null']
          format: int64
          minimum: 0
          description: |
            Messages with greater ids that were acknowledged before may be missing, and their ids be given to others;
            null: none is missing.
    LeaderReport:
      type: object
      additionalProperties: false
      required: [leader]
      properties:
        leader: { $ref: '#/components/schemas/NodeAddress' }
    NodeAddress:
      type: object
      additionalProperties: false
      required: [id, url]
      properties:
        id: { type: string }
        url: { type: string, format: uri }
    Status:
      type: object
      additionalProperties: false
      required:
        [node, cluster, role, state, term, leader, lastIndex, lastTerm, commitIndex, appliedIndex, firstId, lastId,
          messages, idempotencyKeys, degraded, members, clock, storage, problems]
      properties:
        node: { $ref: '#/components/schemas/StatusNode' }
        cluster: { $ref: '#/components/schemas/StatusCluster' }
        role: { type: string, enum: [primary, backup, learner, witness] }
        state: { type: string, enum: [leader, follower, candidate, forming] }
        term: { type: integer, format: int64, minimum: 0 }
        leader:
          description: The primary, as far as this node knows.
          anyOf:
            - $ref: '#/components/schemas/NodeAddress'
            - type: 'null'
        lastIndex: { type: integer, format: int64, minimum: 0, description: The last entry on this node's disk. }
        lastTerm: { type: integer, format: int64, minimum: 0, description: The term of that entry. }
        commitIndex: { type: integer, format: int64, minimum: 0, description: The last entry known to be committed. }
        appliedIndex: { type: integer, format: int64, minimum: 0, description: The last entry that reads here can see. }
        firstId: { type: [integer, 'null'], format: int64, description: The oldest message kept. }
        lastId: { type: [integer, 'null'], format: int64, description: The newest message. }
        messages:
          type: integer
          format: int64
          minimum: 0
          description: How many messages this node keeps; none on a witness.
        idempotencyKeys:
          type: object
          description: The keys that this node knows; so many of the latest are known at least.
          additionalProperties: false
          required: [known, limit]
          properties:
            known: { type: integer, minimum: 0 }
            limit: { type: integer, minimum: 1 }
        degraded:
          type: boolean
          description: |
            On the primary of a pair with a witness: whether it works without its backup, so that new messages are on
            this node alone (`copies=1`). On other nodes false: only the primary knows.
        members:
          type: array
          items: { $ref: '#/components/schemas/StatusMember' }
        clock: { $ref: '#/components/schemas/StatusClock' }
        storage: { $ref: '#/components/schemas/StatusStorage' }
        problems:
          type: array
          description: What an operator should know.
          items: { $ref: '#/components/schemas/StatusProblem' }
    StatusNode:
      type: object
      additionalProperties: false
      required: [id, incarnation, url, kind, version, uptimeSeconds]
      properties:
        id: { type: string }
        incarnation:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: Drawn when the node's data directory was made.
        url: { type: string, format: uri }
        kind: { type: string, enum: [voter, learner, witness] }
        version: { type: string }
        uptimeSeconds: { type: integer, minimum: 0 }
    StatusCluster:
      type: object
      additionalProperties: false
      required: [id, epoch, format]
      properties:
        id: { type: [string, 'null'], description: 32 hexadecimal digits; null until the cluster is formed. }
        epoch: { type: integer, minimum: 0, description: Grows with each promotion by an operator. }
        format:
          type: [integer, 'null']
          minimum: 1
          description: |
            What is written to logs and sent between nodes: the latest that every member reads. It grows by itself once the
            last member was upgraded; from then on nodes can't go back to the earlier version.
    StatusMember:
      type: object
      additionalProperties: false
      required: [id, url, kind, matchIndex, lagEntries, lastContactMs, clockOffsetMs, reachable]
      properties:
        id: { type: string }
        url: { type: string, format: uri }
        kind: { type: string, enum: [voter, learner, witness] }
        matchIndex:
          type: [integer, 'null']
          format: int64
          description: Known to be on its disk; only the primary knows.
        lagEntries:
          type: [integer, 'null']
          format: int64
          description: How far it is behind; only the primary knows.
        lastContactMs: { type: [integer, 'null'], description: Since this node last heard from it. }
        clockOffsetMs:
          type: [number, 'null']
          description: |
            How far its wall clock is ahead of this node's: the median of the fastest heartbeats of the last 10 s, off by
            no more than half their time on the way. A backup knows it of the primary, and of others through the primary.
        reachable: { type: [boolean, 'null'] }
    StatusClock:
      type: object
      additionalProperties: false
      required: [hlc, synchronized, offsetMs, maxErrorMs]
      properties:
        hlc: { type: string, pattern: '^[0-9a-f]{16}$' }
        synchronized:
          type: [boolean, 'null']
          description: Whether the kernel says that something, such as NTP, keeps the clock right.
        offsetMs:
          type: [number, 'null']
          description: How far the kernel takes the clock to be off and is slewing it.
        maxErrorMs:
          type: [number, 'null']
          description: How far the clock may be off at most, as the kernel has it; grows while nothing corrects it.
    StatusStorage:
      type: object
      additionalProperties: false
      required: [bytes, freeBytes, fsyncMsP99, scrubs, damagedEntries, repairedEntries]
      properties:
        bytes: { type: integer, format: int64, minimum: 0 }
        freeBytes: { type: [integer, 'null'], format: int64 }
        fsyncMsP99: { type: [number, 'null'] }
        scrubs:
          type: integer
          format: int64
          minimum: 0
          description: How often the whole log was read since the start, to see whether it can be (`--scrub-interval`).
        damagedEntries:
          type: integer
          format: int64
          minimum: 0
          description: "Entries of the log that can't be read now: `/problems/repairing`."
        repairedEntries:
          type: integer
          format: int64
          minimum: 0
          description: Entries put back from other nodes' copies since the start.
    StatusProblem:
      type: object
      additionalProperties: false
      required: [name, detail]
      properties:
        name:
          type: string
          description: '`/problems/{name}` explains it.'
          enum:
            - clock-off
            - degraded
            - different-members
            - disk-filling
            - disk-full
            - forming
            - history-differs
            - indexing
            - joining
            - member-unreachable
            - mixed-versions
            - no-primary
            - no-reserve
            - not-a-member
            - overloaded
            - promoted-apart
            - repairing
        detail: { type: string }
    Version:
      type: object
      additionalProperties: false
      required: [name, version]
      properties:
        name: { type: string }
        version: { type: string }
    Retention:
      type: object
      additionalProperties: false
      required: [maxAge, maxMessages, maxBytes]
      properties:
        maxAge: { type: [string, 'null'], description: 'Such as `7d`, `12h`, `30m` or `90s`.' }
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1 }
        maxBytes:
          type: [integer, 'null']
          format: int64
          minimum: 1048576
          description: What the messages take in the log, each about 40 bytes more than its text.
    RetentionWish:
      type: object
      additionalProperties: false
      properties:
        maxAge:
          type: [string, 'null']
          pattern: '^([1-9][0-9]{0,3}[smh]|([1-9][0-9]{0,2}|[12][0-9]{3}|3[0-5][0-9]{2}|36[0-4][0-9]|3650)d)$'
          description: A whole number and its unit, from `1s` to ten years (`3650d`).
        maxMessages: { type: [integer, 'null'], format: int64, minimum: 1, maximum: 9223372036854775807 }
        maxBytes: { type: [integer, 'null'], format: int64, minimum: 1048576, maximum: 9223372036854775807 }
    Problem:
      type: object
      description: RFC 9457. `type` leads to an explanation on the node that answered.
      additionalProperties: false
      required: [type, title, status, detail]
      properties:
        type: { $ref: '#/components/schemas/ProblemType' }
        title: { type: string }
        status: { type: integer }
        detail: { type: string, description: What happened here. }
        instance: { type: string, format: uri-reference, description: The path asked for. }
        outcome:
          type: string
          enum: [not-accepted, unknown]
          description: On every write. `not-accepted` is safe to send again.
        field: { type: string, description: The field of the body that is wrong. }
        position: { type: integer, minimum: 1, description: 'Which of several messages is wrong, from 1.' }
        parameter: { type: string, description: The parameter of the URL that is wrong. }
        allowed:
          type: array
          items: { type: string }
          description: What would be right.
        limit: { type: integer, description: 'The most that is allowed: bytes, copies.' }
        copiesAtHand: { type: integer, description: Copies that could be made now. }
        firstId: { type: integer, format: int64, description: The first message that is left. }
        primary: { $ref: '#/components/schemas/NodeAddress' }
    ProblemType:
      type: string
      format: uri-reference
      enum:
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
        - /problems/not-acceptable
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
        - /problems/no-such-member
        - /problems/no-successor
        - /problems/precondition-failed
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
        - /problems/timed-out
        - /problems/storage-failure

  # Each names the types of its problems in x-problems.
  responses:
    Healthy:
      description: Yes. With `verbose`, one line a check.
      content:
        text/plain:
          schema: { type: string }
          example: |
            ok
    ToPrimary:
      description: 'With `--not-primary redirect`: ask the primary.'
      headers:
        Location: { $ref: '#/components/headers/Location' }
        Primary: { $ref: '#/components/headers/Primary' }
    BadRequest:
      description: The request can't be read.
      x-problems:
        [bad-request, empty-body, malformed-json, unknown-parameter, invalid-parameter, invalid-key, not-supported-yet]
      content: &problem
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NotModified:
      description: The client has the message.
      headers:
        Consistency: { $ref: '#/components/headers/Consistency' }
        ETag: { $ref: '#/components/headers/ETag' }
        Cache-Control: { $ref: '#/components/headers/Cache-Control' }
    ForeignPage:
      description: A form or raw content from a web page whose origin is not allowed.
      x-problems: [foreign-page]
      content: *problem
    NoSuchPath:
      description: Any path that is not in this file.
      x-problems: [no-such-path]
      content: *problem
    NoSuchMessage:
      description: No message has this id.
      x-problems: [no-such-message]
      headers:
        Consistency: { $ref: '#/components/headers/Consistency' }
      content: *problem
    NoLongerKept:
      description: The cluster has removed it, or messages that come after `after` and before `firstId`.
      x-problems: [no-longer-kept]
      content: *problem
    NoSuchProblem:
      description: No problem has this name.
      x-problems: [no-such-problem]
      content: *problem
    MethodNotAllowed:
      description: Any method that a path does not have here.
      x-problems: [method-not-allowed]
      headers:
        Allow: { $ref: '#/components/headers/Allow' }
      content: *problem
    NotAcceptable:
      description: '`Accept` rules out what there is.'
      x-problems: [not-acceptable]
      content: *problem
    RequestTimeout:
      description: The request did not arrive within 30 s.
      x-problems: [request-timeout]
      content: *problem
    ForeignPeer:
      description: Another cluster, or a member that this node does not know.
      x-problems: [foreign-peer]
      content: *problem
    PreconditionFailed:
      description: The condition in `If-Match` or `If-None-Match` is false. Writable resources have no entity tags.
      x-problems: [precondition-failed]
      content: *problem
    LengthRequired:
      description: A body without a length.
      x-problems: [length-required]
      content: *problem
    BodyTooLarge:
      description: The body, or the field `content`, has more bytes than `limit`, or there are more messages.
      x-problems: [body-too-large, message-too-large, too-many-messages]
      content: *problem
    URLTooLong:
      description: More than 8 KiB.
      x-problems: [url-too-long]
      content: *problem
    UnsupportedMediaType:
      description: The endpoint does not support this `Content-Type`, charset or `Content-Encoding`.
      x-problems: [unsupported-media-type]
      headers:
        Accept: { $ref: '#/components/headers/Accept' }
        Accept-Encoding: { $ref: '#/components/headers/Accept-Encoding' }
      content: *problem
    Misdirected:
      description: |
        A host that this node does not answer for; or a node of another cluster than the client's (`Tandem-Cluster`); or,
        with `--not-primary reject`, the primary is another node, named in `primary`.
      x-problems: [unknown-host, another-cluster, not-primary]
      headers:
        Primary: { $ref: '#/components/headers/Primary' }
      content: *problem
    InvalidContent:
      description: |
        A field is missing, wrong, unknown or not the client's to set (named in `field`, and its message in `position`);
        too many copies; or a key that was used for something else.
      x-problems: [invalid-body, invalid-field, key-reused, too-many-copies, conflicting-parameters]
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/invalid-field
            title: A field is not valid
            status: 422
            detail: The field timestamp is set by the server; leave it out.
            instance: /messages
            outcome: not-accepted
            field: timestamp
    ConflictingParameters:
      description: No message can fit all parameters; `detail` says which exclude each other.
      x-problems: [conflicting-parameters]
      content: *problem
    InvalidFields:
      description: A field is missing, wrong or unknown (named in `field`).
      x-problems: [invalid-body, invalid-field]
      content: *problem
    NoSuchMember:
      description: No member has this name.
      x-problems: [no-such-member]
      content: *problem
    MembershipConflict:
      description: Another node has that name, URL or incarnation; or the cluster would not be one that works.
      x-problems: [member-exists, membership-refused]
      content: *problem
    NoSuccessor:
      description: Nobody can take over, or not the one named.
      x-problems: [no-successor]
      content: *problem
    NotPromoted:
      description: Not this node, not in this epoch, or not without `acceptLoss`. Nothing changed.
      x-problems: [primary-known, other-epoch, not-promotable, loss-not-accepted, promoted-apart]
      content: *problem
    HeadersTooLarge:
      description: More than 100 fields, or more than 16 KiB.
      x-problems: [headers-too-large]
      content: *problem
    StorageFailure:
      description: The node can't read its disk.
      x-problems: [storage-failure]
      content: *problem
    UnsupportedTransferEncoding:
      description: Only `chunked` is read.
      x-problems: [unsupported-transfer-encoding]
      content: *problem
    UnsupportedVersion:
      description: Neither HTTP/1.1 nor HTTP/1.0.
      x-problems: [unsupported-http-version]
      content: *problem
    WriteUnavailable:
      description: Not now. Nothing is stored, and it is safe to send again.
      x-problems:
        [no-primary, not-a-member, no-quorum, too-few-copies, forming, repairing, overwritten, overloaded, stopping,
          too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: /problems/no-primary
            title: No primary is known
            status: 503
            detail: No primary was found while the request was held.
            instance: /messages
            outcome: not-accepted
    ChangeUnavailable:
      description: Not now. Nothing changed, and it is safe to send again.
      x-problems:
        [no-primary, no-quorum, forming, overwritten, overloaded, stopping, change-under-way, member-behind,
          too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    TransferUnavailable:
      description: Not now. Nothing changed, and it is safe to send again.
      x-problems:
        [no-primary, no-quorum, forming, repairing, overloaded, stopping, transfer-under-way, transfer-failed,
          too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    PromotionUnavailable:
      description: Not now. Nothing changed, and it is safe to send again.
      x-problems: [promotion-too-soon, no-primary, no-quorum, forming, repairing, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    ReadUnavailable:
      description: Not now.
      x-problems:
        [no-primary, not-a-member, no-quorum, forming, repairing, indexing, history-differs, overloaded, stopping,
          not-caught-up, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    Unavailable:
      description: The node has too many connections, or is about to stop.
      x-problems: [overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    PeerNotReady:
      description: The node is starting or stopping.
      x-problems: [peer-not-ready, overloaded, stopping, too-many-connections]
      headers:
        Retry-After: { $ref: '#/components/headers/Retry-After' }
      content: *problem
    TimedOut:
      description: |
        Not finished within `--request-timeout` (5 s), or lost on its way to the primary. A write may or may not be
        stored: `outcome` is `unknown`.
      x-problems: [timed-out]
      content: *problem
    DiskFull:
      description: Too few nodes have room. Nothing is stored.
      x-problems: [disk-full]
      content: *problem
