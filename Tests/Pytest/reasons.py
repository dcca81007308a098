"""Checks who gets the worker's error in a dead letter, on a cluster or a gateway."""

import contextlib
import json

QUEUE = "user:support"
DEAD_TO = "support-failed"
REASON = "the database password was refused"
# The scopes besides sent:user:bob, and whether they permit reading the reason.
READERS = {f"read:{name}": False for name in ("user:bob", QUEUE, DEAD_TO)}
READERS |= {"read": True, f"receive:{QUEUE}": True, f"receive:{DEAD_TO}": True}


def reader_of(secret, scope):
    return ("", secret.token("new", "reader", "--scope", "sent:user:bob", scope))


def fail_job(node):
    """Makes a job of Bob's move to DEAD_TO."""
    job = {"sender": "user:bob", "recipient": QUEUE, "content": {"help": 1}, "attributes": {"kind": "question"}}
    node.call("POST", "/messages", job | {"expires": "1h"})
    [delivery] = node.call("POST", f"/consumers/{QUEUE}/lease?wait=20s", {}).json()["deliveries"]
    node.call("POST", f"/consumers/{QUEUE}/nack", {"leases": [delivery["lease"]], "reason": REASON, "dead": True})


def next_copy(lines):
    """The next dead letter in a stream of lines or events."""
    messages = (json.loads(line.removeprefix(b"data: ")) for line in lines if line.startswith((b"{", b"data: ")))
    return next(message for message in messages if "dead" in message)


def check_reasons(secret, writer, nodes):
    """Returns the last copy, as the sender sees it."""
    writer.call("PUT", f"/consumers/{QUEUE}", {"recipient": QUEUE, "deadTo": DEAD_TO})
    readers = {scope: reader_of(secret, scope) for scope in READERS}
    listing = f"/messages?sender=user:bob&recipient={DEAD_TO}"
    with contextlib.ExitStack() as stack:
        streams = []
        # Subscribers with one filter and format share an encoding, so each kind of reader subscribes on each node.
        for node in nodes:
            for form, accept in [("&follow=true", "*/*"), ("", "text/event-stream")]:
                for scope, auth in readers.items():
                    response = node.request("GET", listing + form, auth=auth, headers={"Accept": accept}, stream=True)
                    assert stack.enter_context(response).ok, response.text
                    streams.append((scope, response.iter_lines(1)))
        # The first copy shows that every stream has caught up, so that the second one is delivered live.
        for _ in range(2):
            fail_job(writer)
            received = [(scope, next_copy(lines)) for scope, lines in streams]
            complete = writer.get(f"/messages/{received[0][1]['id']}").json()
            assert complete["dead"]["reason"] == REASON
            withheld = complete | {
                "dead": {name: value for name, value in complete["dead"].items() if name != "reason"}
            }
            expected = {scope: complete if may_read else withheld for scope, may_read in READERS.items()}
            assert received == [(scope, expected[scope]) for scope, _ in streams]
    for node in nodes:
        for scope, auth in readers.items():
            check_reads(node, auth, listing, expected[scope])
    return withheld


def check_reads(node, auth, listing, copy):
    assert node.request("GET", f"/messages/{copy['id']}", auth=auth).json() == copy
    listing += f"&after={copy['id'] - 1}"
    for form in ["", "&order=desc", "&wait=1s", "&attribute=kind=question", "&preview=1000"]:
        assert node.request("GET", listing + form, auth=auth).json()["messages"] == [copy], form
    for form in ["&content=json", "&preview=1"]:
        assert node.request("GET", listing + form, auth=auth).json()["messages"][0]["dead"] == copy["dead"], form
    with node.request("GET", f"{listing}&follow=true", auth=auth, stream=True) as stream:
        assert next_copy(stream.iter_lines(1)) == copy
