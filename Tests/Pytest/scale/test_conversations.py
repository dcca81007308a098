"""The time that the latest messages of a conversation, or of a user and her rooms, take, as the log grows."""

import http.client
import json
import statistics
import time
import uuid

from harness import TIMEOUT

ROOMS = [f"room:{uuid.UUID(int=number)}" for number in range(2000)]


def parties(number):
    """A tenth of the messages are between a, b, c or d and 997 partners. Only a and b keep talking to each other.

    A seventh go to 1,900 rooms. The first 100 rooms and the user e have only the oldest messages.
    """
    if 20 <= number < 220:
        return ["e" if number % 9 == 0 else "f", ROOMS[number % 100]]
    if number % 7 == 3:
        return [f"user-{number % 4999}", ROOMS[100 + number % 1900]]
    if number < 20:
        names = ["c", "d"]
    elif number % 1001 == 0:
        names = ["a", "b"]
    else:
        names = ["abcd"[number % 4] if number % 41 < 4 else f"user-{number % 4999}", f"partner-{number % 997}"]
    return names if number % 3 else names[::-1]


def fill(node, start, end):
    for first in range(start, end, 1000):
        pairs = map(parties, range(first, first + 1000))
        node.call("POST", "/messages", [{"sender": sender, "recipient": to, "content": "hi"} for sender, to in pairs])


def median_milliseconds(node, names, rooms=()):
    connection = http.client.HTTPConnection(node.address, timeout=TIMEOUT)
    times = []
    for _ in range(51):
        path = "/messages?order=desc&limit=10" + "".join(f"&participant={name}" for name in names)
        path += "".join(f"&recipient={room}" for room in rooms)
        messages: list[dict[str, str]] = []
        began = time.monotonic()
        while len(messages) < 10:
            connection.request("GET", path)
            page = json.load(connection.getresponse())
            messages += page["messages"]
            path = page["next"]
            assert page["more"]
        times.append(1000 * (time.monotonic() - began))
        for message in messages:
            assert set(names) <= {message["sender"], message["recipient"]} or message["recipient"] in rooms
    connection.close()
    return statistics.median(times)


def test_latest_messages_of_a_conversation(node, report):
    for start, end in [(0, 100_000), (100_000, 1_000_000)]:
        fill(node, start, end)
        # A restart writes the index to its files, so that both sizes are read in the same way.
        node.process.terminate()
        node.process.wait(TIMEOUT)
        node.restart()
        for label, names in [("one user", "a"), ("active pair", "ab"), ("dormant pair", "cd")]:
            report(f"{end} messages, {label}: {median_milliseconds(node, names):.1f} ms")
        for label, names, rooms in [("active", "a", ROOMS[100:200]), ("dormant", "e", ROOMS[:100])]:
            report(f"{end} messages, {label} user and 100 rooms: {median_milliseconds(node, names, rooms):.1f} ms")
