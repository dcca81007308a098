# The complete form of each schema that openapi.yaml simplifies for client generators. The XCTest suites and
# schemathesis check requests and responses against these.

# Each key is the place of a schema in openapi.yaml, with spaces between its parts.
replacements:
  paths /messages post requestBody content application/json schema:
    $ref: '#/components/schemas/Drafts'
  paths /messages post responses 201 content application/json schema:
    $ref: '#/components/schemas/StoredReceipts'
  paths /messages post responses 202 content application/json schema:
    $ref: '#/components/schemas/ScheduledReceipts'
  paths /messages/batch post requestBody content application/json schema:
    $ref: '#/components/schemas/Drafts'
  paths /messages/batch post responses 201 content application/json schema:
    $ref: '#/components/schemas/StoredReceipts'
  paths /messages/batch post responses 202 content application/json schema:
    $ref: '#/components/schemas/ScheduledReceipts'
  paths /messages/{id} get responses 200 content application/json schema:
    $ref: '#/components/schemas/ReadMessage'
  paths /consumers/{name}/ack post responses 200 content application/json schema:
    $ref: '#/components/schemas/NextDeliveries'
  paths /consumers/{name}/ack post responses 201 content application/json schema:
    anyOf:
      - $ref: '#/components/schemas/StoredBatch'
      - $ref: '#/components/schemas/NextDeliveries'
  paths /consumers/{name}/ack post responses 202 content application/json schema:
    anyOf:
      - $ref: '#/components/schemas/ScheduledBatch'
      - $ref: '#/components/schemas/NextDeliveries'
  components parameters since schema:
    anyOf:
      - $ref: '#/components/schemas/Duration'
      - type: string
        description: An RFC 3339 date or time.
        pattern: '^20[0-9]{2}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)(T([01][0-9]|2[0-3])(:[0-5][0-9]){2}(\.[0-9]{1,9})?(Z|[+-](0[0-9]|1[0-4]):[0-5][0-9]))?$'
  components parameters after schema:
    $ref: '#/components/schemas/Position'
  # PHP clients would apply the pattern to bytes instead of characters.
  components schemas Party:
    { type: string, minLength: 1, maxLength: 256, pattern: '^[^\u0000-\u001f\u007f-\u009f]*$' }
  components schemas Draft properties priority:
    { type: [integer, string, 'null'], minimum: 0, maximum: 9, pattern: '^[0-9]$' }
  components schemas Content:
    { type: [string, object, array, number, boolean], items: {} }
  components schemas MessageList properties messages items:
    $ref: '#/components/schemas/ReadMessage'
  components schemas Conversation properties latest:
    $ref: '#/components/schemas/ReadMessage'
  components schemas ListedRecipient properties latest:
    $ref: '#/components/schemas/ReadMessage'
  components schemas Position:
    anyOf:
      - { type: integer, format: int64, minimum: 0 }
      - { type: string, enum: [latest] }
  components schemas ConsumerSettings properties maxBytes:
    type: [integer, string]
    minimum: 1024
    maximum: 9223372036854775807
    pattern: '^[0-9]{1,19}(B|KiB|MiB|GiB|TiB)?$'
  components schemas Match additionalProperties:
    anyOf:
      - { type: string }
      - { type: array, minItems: 1, maxItems: 100, items: { type: string } }
  components schemas ConsumerPatch properties maxBytes:
    type: [integer, string, 'null']
    minimum: 1024
    maximum: 9223372036854775807
    pattern: '^[0-9]{1,19}(B|KiB|MiB|GiB|TiB)?$'
  components schemas RetentionUpdate properties maxBytes:
    type: [integer, string, 'null']
    minimum: 1048576
    maximum: 9223372036854775807
    pattern: '^[0-9]{1,19}(B|KiB|MiB|GiB|TiB)?$'
  components schemas RetentionRuleSettings properties maxBytes:
    type: [integer, string, 'null']
    minimum: 1024
    maximum: 9223372036854775807
    pattern: '^[0-9]{1,19}(B|KiB|MiB|GiB|TiB)?$'

# Additions to components/schemas, which only the replacements refer to.
schemas:
  Drafts:
    anyOf:
      - $ref: '#/components/schemas/Draft'
      - { type: array, minItems: 1, maxItems: 10000, items: { $ref: '#/components/schemas/Draft' } }
  StoredReceipts:
    anyOf:
      - $ref: '#/components/schemas/Message'
      - $ref: '#/components/schemas/MessageID'
      - $ref: '#/components/schemas/StoredBatch'
  ScheduledReceipts:
    anyOf:
      - $ref: '#/components/schemas/Scheduled'
      - $ref: '#/components/schemas/ScheduledBatch'
  ReadMessage:
    anyOf:
      - $ref: '#/components/schemas/Message'
      - $ref: '#/components/schemas/EmbeddedMessage'
  StoredBatch:
    type: array
    items:
      anyOf:
        - $ref: '#/components/schemas/Message'
        - $ref: '#/components/schemas/MessageID'
  ScheduledBatch: { type: array, items: { $ref: '#/components/schemas/Scheduled' } }
  NextDeliveries:
    type: object
    required: [deliveries]
    properties:
      deliveries: { type: array, items: { $ref: '#/components/schemas/Delivery' } }
      sent:
        anyOf:
          - $ref: '#/components/schemas/StoredBatch'
          - $ref: '#/components/schemas/ScheduledBatch'
