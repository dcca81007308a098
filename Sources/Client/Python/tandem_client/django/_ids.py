"""The IDs of results: `QUEUE:JOB:SIGNATURE`.

Applications put an ID into a URL and return its result to any caller, so one ID must not reveal another. A
signature needs no storage, so a worker can also compute the ID of a periodic or foreign job.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from django.conf import settings
from django.core.signing import b64_encode
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils.crypto import constant_time_compare, salted_hmac

# An ID has the start of the queue's name. With 18 digits and the signature, it stays below Django's 64 characters.
LABEL_LENGTH_MAX = 27
# Tells a worker which key has signed the sender's ID, because the two differ while SECRET_KEY rotates.
KEY_ATTRIBUTE = "tandem-key-fingerprint"
_SIGNATURE_BYTES = 12
_FINGERPRINT_DIGITS = 8


def key_fingerprint(secret: str | None = None) -> str:
    return str(salted_hmac("tandem_client.key", "", secret, algorithm="sha256").hexdigest()[:_FINGERPRINT_DIGITS])


def key_with(fingerprint: str | None) -> str | None:
    """None, which stands for SECRET_KEY, unless a fallback has this fingerprint."""
    return next((secret for secret in settings.SECRET_KEY_FALLBACKS if key_fingerprint(secret) == fingerprint), None)


def result_id(prefix: str, queue: str, job: int, secret: str | None = None) -> str:
    signature = salted_hmac("tandem_client.result", f"{prefix}{queue}:{job}", secret, algorithm="sha256").digest()
    return f"{queue[:LABEL_LENGTH_MAX]}:{job}:{b64_encode(signature[:_SIGNATURE_BYTES]).decode()}"


def parse_id(text: str) -> tuple[str, int]:
    """The start of the queue's name, and the job. They are not verified yet."""
    match = re.fullmatch(rf"(.{{1,{LABEL_LENGTH_MAX}}}):([0-9]{{1,18}}):[\w-]+", text)
    if not match:
        raise TaskResultDoesNotExist(f"{text!r} is not the ID of a result. Pass the id of the result of enqueue.")
    return match[1], int(match[2])


def signed_queue(text: str, prefix: str, queues: Iterable[str], job: int) -> str:
    """The queue for which the ID was made."""
    for queue in queues:
        for secret in [settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS]:
            if constant_time_compare(text, result_id(prefix, queue, job, secret)):
                return queue
    raise TaskResultDoesNotExist(f"{text!r} is not the ID of a result, or was made with another SECRET_KEY.")
