#!/usr/bin/env python3
"""Sends and follows messages with requests:

messages.py send alice bob "hello"
messages.py follow bob last-id.txt   prints new messages; resumes after the id saved in last-id.txt

TANDEM_URL is a comma-separated list of node URLs. A secured cluster needs https URLs, TANDEM_TOKEN and TANDEM_CA.
"""

import json
import os
import pathlib
import sys
import time
import uuid
from typing import Any

import requests

NODES = os.environ.get("TANDEM_URL", "http://127.0.0.1:12345,http://127.0.0.1:12346").split(",")
TOKEN = os.environ.get("TANDEM_TOKEN", "").strip()


def request(method: str, node: str, headers: dict[str, str], **options: Any) -> requests.Response:
    if TOKEN:
        headers = headers | {"Authorization": f"Bearer {TOKEN}"}
    verify = os.environ.get("TANDEM_CA") or True
    try:
        reply = requests.request(method, f"{node}/messages", headers=headers, verify=verify, **options)
    except requests.exceptions.SSLError as error:
        if "CERTIFICATE_VERIFY_FAILED" in str(error):
            sys.exit(f"Can't verify the node's certificate. Set TANDEM_CA to the cluster's CA file. {error}")
        raise
    if reply.status_code == 429:
        time.sleep(1)
        reply.raise_for_status()  # the caller retries
    return reply


def send(sender, recipient, content):
    message = {"sender": sender, "recipient": recipient, "content": content}
    # The same key at each attempt: the message is stored once.
    headers = {"Idempotency-Key": str(uuid.uuid4())}
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for node in NODES:
            try:
                reply = request("POST", node, headers, json=message, timeout=10)
            except requests.RequestException as error:
                failure = str(error)
                continue
            if reply.ok:
                return reply.json()
            failure = reply.text
            if reply.status_code < 500:
                sys.exit(f"The message was rejected: {failure}")
        time.sleep(0.2)
    sys.exit(f"No node confirmed the message in 30 s; it may or may not be stored. Last error: {failure}")


def keep(place, last):
    # At every moment there is a whole file.
    new = place.with_name(place.name + ".new")
    new.write_text(str(last))
    new.replace(place)


def follow(recipient, place):
    place = pathlib.Path(place)
    while True:
        for node in NODES:
            last = place.read_text().strip() if place.exists() else ""
            wanted = {"recipient": recipient, "follow": "true", "after": last or "0"}
            try:
                # Every 15 s of silence bring an empty line: without one, the node is gone.
                with request("GET", node, {}, params=wanted, stream=True, timeout=(2, 30)) as reply:
                    if 400 <= reply.status_code < 500:
                        sys.exit(reply.text)
                    for line in reply.iter_lines():
                        if not line or not reply.ok:
                            continue
                        try:
                            message = json.loads(line)
                        except ValueError:  # the stream ended inside this message: request it again
                            break
                        if "unauthorized" in message:  # the token has expired or was revoked
                            sys.exit(message["unauthorized"]["detail"])
                        if "gap" in message:  # messages up to this id were removed meanwhile
                            keep(place, message["gap"]["through"])
                        else:
                            print(line.decode(), flush=True)
                            keep(place, message["id"])
            except requests.RequestException:
                pass
        time.sleep(0.2)


if __name__ == "__main__":
    {"send": send, "follow": follow}[sys.argv[1]](*sys.argv[2:])
