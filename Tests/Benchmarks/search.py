"""A search for a word that only the oldest message has, newest first. The rate is that of the searched messages."""

import json
import random
import time
from collections.abc import Callable, Iterator
from typing import Any

import data
from loads import Speed
from postgres import Postgres
from servers import Failure, Tandem, wait_until_idle

COUNT = 2_000_000
TEXT = "the order was sent to our customer and invoice paid today please confirm delivery address thanks für café"
OLDEST = "A Zeppelin"

Content = str | dict[str, object]


def contents() -> Iterator[Content]:
    """Half of them are JSON, in which Python escapes the accents."""
    choose = random.Random(1).choices
    words = TEXT.split()
    yield OLDEST
    for number in range(1, COUNT):
        text = " ".join(choose(words, k=25))
        yield {"id": number, "note": text} if number % 2 else text


def speed(find: Callable[[], str]) -> Speed:
    """Measures the second search, for which the data is in the page cache."""
    find()
    start = time.monotonic()
    found = find()
    seconds = time.monotonic() - start
    if found != OLDEST:
        raise Failure(f"the search has found {found!r}")
    return Speed(COUNT / seconds, seconds * 1000, seconds * 1000)


def in_tandem() -> Speed:
    with Tandem(voters=1) as node:
        with data.Client(node.url) as client:
            batch = []
            for number, content in enumerate(contents(), start=1):
                batch.append({"sender": "shop", "recipient": f"user{number % data.READERS}", "content": content})
                if number % data.BATCH == 0:
                    client.request("POST", "/messages", batch)
                    batch = []
        wait_until_idle(node)

        def find() -> str:
            page: dict[str, Any] = {
                "messages": [],
                "more": True,
                "next": "/messages?contains=zeppelin&order=desc&limit=1",
            }
            with data.Client(node.url) as client:
                while page["more"] and not page["messages"]:
                    page = client.call("GET", page["next"])
            return "".join(message["content"] for message in page["messages"])

        return speed(find)


def in_postgres() -> Speed:
    # In the locale C, ILIKE ignores the case of ASCII letters only.
    with Postgres(standbys=0, port=14551, locale="C.UTF-8") as server:
        rows = (text if isinstance(text, str) else json.dumps(text, ensure_ascii=False) for text in contents())
        server.sql("CREATE TABLE messages (id bigserial, content text)")
        server.sql("COPY messages (content) FROM STDIN", text="\n".join(rows))
        server.sql("VACUUM ANALYZE messages")
        query = "SELECT content FROM messages WHERE content ILIKE '%zeppelin%' ORDER BY id DESC LIMIT 1"
        return speed(lambda: server.sql(query))
