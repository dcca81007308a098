"""The steps of generated.go with the generated Python client. Arguments: URL TOKEN CA_FILE"""

import json
import sys

import openapi_client as api


def draft(recipient, content, **fields):
    return api.Draft(sender="alice", recipient=recipient, content=content, **fields)


def main(client):
    messages, queues = api.MessagesApi(client), api.ConsumersApi(client)
    seen: dict[str, object] = {}

    first = messages.send_message(draft("bob", "one"), idempotency_key="first")
    messages.cancel_scheduled(messages.send_message(draft("bob", "late", deliver="1h")).scheduled)
    batch = messages.send_batch([draft("bob", "two"), draft("bob", "three")])
    seen["ids"] = [first.id, batch[0].id, batch[1].id]
    page = messages.receive_messages(recipient=["bob"], after=str(first.id))
    seen["after"] = [message.content for message in page.messages]
    messages.delete_message(batch[1].id)
    seen["since"] = len(messages.receive_messages(recipient=["bob"], since="10m").messages)
    seen["members"] = len(api.OperationApi(client).get_status().members)

    queues.set_consumer("jobs", api.ConsumerSettings(recipient="jobs"))
    changed = queues.change_consumer("jobs", api.ConsumerPatch(lease="1m"))
    assert (changed.lease, changed.recipient) == ("1m", "jobs")
    seen["queue"] = changed.name
    messages.send_message(draft("jobs", {"photo": 2**63 - 1}))
    [job] = queues.lease("jobs", wait="20s").deliveries
    seen["content"] = job.message.content
    queues.reject("jobs", api.NackRequest(leases=[job.lease], delay="0s"))
    [job] = queues.lease("jobs", wait="20s").deliveries
    seen["attempt"] = job.attempt
    queues.extend("jobs", api.ExtendRequest(leases=[job.lease]))
    queues.acknowledge("jobs", api.AckRequest(leases=[job.lease], send=[draft("results", 20240917)]))
    queues.acknowledge("jobs", api.AckRequest(leases=[job.lease]))
    seen["state"] = queues.get_job("jobs", job.message.id).state
    queues.seek("jobs", api.SeekRequest(after="latest"))
    queues.remove_consumer("jobs")

    try:
        messages.send_message(draft("bob", "other"), idempotency_key="first")
    except api.ApiException as error:
        seen["problem"] = [error.data.type, error.data.outcome]
    print(json.dumps(seen))


if __name__ == "__main__":
    url, token, ca = sys.argv[1:]
    main(api.ApiClient(api.Configuration(host=url, access_token=token, ssl_ca_cert=ca)))
