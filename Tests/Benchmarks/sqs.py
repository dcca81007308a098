"""Compares standard queues with the native API and FIFO queues.

Each message is sent, received and deleted, in batches of 10.
"""

import json
import re
import statistics
import time
import urllib.request

import loads
from servers import Tandem

# The connections share one backlog: each deletes a received batch, or else receives a sent one, or else sends one.
CYCLE = """
local number, unreceived, received = 0, 0, {}
request = function()
  if #received > 0 then return delete(table.remove(received)) end
  if unreceived > 0 then unreceived = unreceived - 1; return receive end
  number = number + 1
  return send("key-" .. number)
end
response = function(_, _, body)
  local items = {}
  for handle in body:gmatch(handles) do items[#items + 1] = item(#items, handle) end
  if #items > 0 then received[#received + 1] = table.concat(items, ",")
  elseif body:find(sent, 1, true) then unreceived = unreceived + 1 end
end
"""
NATIVE = """
local function post(path, body, key)
  return wrk.format("POST", path, { ["Content-Type"] = "application/json", ["Idempotency-Key"] = key }, body)
end
handles, sent = '"lease":("[^"]+")', '"hlc"'
function init() receive = post("/consumers/q/lease", '{"max":10}') end
function send(key) return post("/messages", '%s', key) end
function item(_, handle) return handle end
function delete(items) return post("/consumers/q/ack", '{"leases":[' .. items .. ']}') end
"""
SQS = """
local function post(action, members, key)
  local headers = { ["X-Amz-Target"] = "AmazonSQS." .. action, ["amz-sdk-invocation-id"] = key }
  return wrk.format("POST", "/", headers, '{"QueueUrl":"http://127.0.0.1/123456789012/QUEUE",' .. members .. '}')
end
handles, sent = '"ReceiptHandle":("[^"]+")', '"MD5OfMessageBody"'
function init() receive = post("ReceiveMessage", '"MaxNumberOfMessages":10') end
local batches = 0
function send(key)
  batches = batches + 1
  local entries = ('%s'):gsub("@key", key):gsub("@group", tostring(batches %% 100))
  return post("SendMessageBatch", '"Entries":' .. entries, key)
end
function item(index, handle) return '{"Id":"' .. index .. '","ReceiptHandle":' .. handle .. '}' end
function delete(items) return post("DeleteMessageBatch", '"Entries":[' .. items .. ']') end
"""
CLIENTS = 64


def rate(script, seconds, queue="q"):
    """Deleted messages per second, as the primary counts them."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with Tandem() as cluster:
        body = json.dumps({"QueueName": queue, "Attributes": {"FifoQueue": str(queue.endswith(".fifo"))}})
        create = urllib.request.Request(cluster.url, body.encode(), {"X-Amz-Target": "AmazonSQS.CreateQueue"})
        opener.open(create, timeout=10).close()
        start = time.monotonic()
        loads.http(cluster.url, script.replace("QUEUE", queue) + CYCLE, CLIENTS, seconds)
        with opener.open(f"{cluster.url}/metrics", timeout=10) as metrics:
            return int(re.findall(rb'operation="ack"} (\d+)', metrics.read())[0]) / (time.monotonic() - start)


def comparison(seconds, rounds):
    """Yields a table. The APIs alternate, so that other load on the machine affects both."""
    content = "x" * 100
    native = NATIVE % json.dumps([{"sender": "sqs", "recipient": "q", "content": content}] * 10)
    entries = [{"Id": str(index), "MessageBody": content} for index in range(10)]
    standard = SQS % json.dumps(entries)
    # The batches go to 100 groups in turn.
    keyed = [entry | {"MessageGroupId": "@group", "MessageDeduplicationId": f"@key-{entry['Id']}"} for entry in entries]
    fifo = SQS % json.dumps(keyed)
    runs = [(rate(native, seconds), rate(standard, seconds), rate(fifo, seconds, "q.fifo")) for _ in range(rounds)]
    yield f"| 3 nodes, {CLIENTS} clients | messages/s | ratio to the row above |"
    yield "|---|---|---|"
    for index, name in enumerate(["native", "SQS, standard", "SQS, FIFO"]):
        ratio = loads.spread(run[index] / run[max(index - 1, 0)] for run in runs)
        yield f"| {name} | {statistics.median(run[index] for run in runs):,.0f} | {ratio} |"
