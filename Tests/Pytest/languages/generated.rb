# The steps of generated.go with the generated Ruby client. Arguments: ADDRESS TOKEN CA_FILE
require 'openapi_client'
include OpenapiClient

OpenapiClient.configure do |config|
  config.scheme = 'https'
  config.host, config.access_token, config.ssl_ca_cert = ARGV
  config.params_encoding = :multi
end

def draft(recipient, content, **fields)
  Draft.new(sender: 'alice', recipient: recipient, content: content, **fields)
end

messages = MessagesApi.new
queues = ConsumersApi.new
seen = {}

first = messages.send_message(draft('bob', 'one'), idempotency_key: 'first')
messages.cancel_scheduled(messages.send_message(draft('bob', 'late', deliver: '1h')).scheduled)
batch = messages.send_batch([draft('bob', 'two'), draft('bob', 'three')])
seen[:ids] = [first, *batch].map(&:id)
seen[:after] = messages.receive_messages(recipient: ['bob'], after: first.id.to_s).messages.map(&:content)
messages.delete_message(batch[1].id)
seen[:since] = messages.receive_messages(recipient: ['bob'], since: '10m').messages.size
messages.send_message(draft('arrays', [1, nil, 2]))
messages.send_message(draft('arrays', JSON.generate([1, nil, 2]), content_type: 'application/json'))
seen[:members] = OperationApi.new.get_status.members.size

queues.set_consumer('jobs', ConsumerSettings.new(recipient: 'jobs'))
seen[:queue] = queues.change_consumer('jobs', ConsumerPatch.new(lease: '1m')).recipient
messages.send_message(draft('jobs', { photo: 2**63 - 1 }))
job = queues.lease('jobs', wait: '20s').deliveries[0]
seen[:content] = job.message.content
queues.reject('jobs', NackRequest.new(leases: [job.lease], delay: '0s'))
job = queues.lease('jobs', wait: '20s').deliveries[0]
seen[:attempt] = job.attempt
queues.extend('jobs', ExtendRequest.new(leases: [job.lease]))
queues.acknowledge('jobs', AckRequest.new(leases: [job.lease], _send: [draft('results', 20_240_917)]))
queues.acknowledge('jobs', AckRequest.new(leases: [job.lease]))
seen[:state] = queues.get_job('jobs', job.message.id).state
queues.seek('jobs', SeekRequest.new(after: 'latest'))
queues.remove_consumer('jobs')

begin
  messages.send_message(draft('bob', 'other'), idempotency_key: 'first')
rescue ApiError => e
  seen[:problem] = JSON.parse(e.response_body).values_at('type', 'outcome')
end
puts JSON.generate(seen)
