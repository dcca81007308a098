"""The errors that calls raise, and those with which a handler steers a retry."""

from __future__ import annotations

import asyncio
from datetime import timedelta

from ._values import JSON, Duration, seconds


class TandemError(Exception):
    """`problem` has the cluster's problem details, and is empty if no node responded."""

    outcome = "not-accepted"
    # Whether the application's token function raised it, as after a logout.
    _is_token_refusal = False
    # The pause that a 429 has asked for.
    _rate_limit_seconds = 0.0

    def __init__(self, message: str, problem: JSON | None = None) -> None:
        super().__init__(message)
        self.problem = problem or {}

    @property
    def status(self) -> int | None:
        return self.problem.get("status")

    @property
    def type(self) -> str:
        """The problem's name, such as "no-such-consumer"."""
        return str(self.problem.get("type", "")).rpartition("/")[2]


class Rejected(TandemError):
    """Repeating the request would not help. Nothing was stored."""


class LastDiffers(Rejected):
    """`if_last` is not the ID of the recipient's last message. Nothing was stored."""

    @property
    def last_id(self) -> int:
        """The ID of the recipient's last message, or 0 if it has none."""
        return int(self.problem["lastId"])


class Unavailable(TandemError):
    """No node could serve the request in time, or there is no space. Nothing was stored."""


class Intercepted(Unavailable, Rejected):
    """Another server responded, such as a proxy. It may be restarting, or the URL may be wrong."""


class OutcomeUnknown(TandemError):
    """The write may have been stored. To repeat a send safely, pass this error's `key`."""

    outcome = "unknown"
    key: str | None = None


class JobFailed(TandemError):
    """The job is a dead letter, or has ended without a result."""

    def __init__(self, message: str, reason: str | None = None, attempt: int | None = None) -> None:
        super().__init__(message)
        self.reason = reason
        self.attempt = attempt


class ResultTimeout(TandemError, TimeoutError):
    """The job has not finished yet. It stays in its queue."""


class JobTimeout(asyncio.CancelledError, Exception):
    """Interrupts a job whose time is up. Unlike other cancellations, it is a failure, so `except Exception` sees it."""


class Fail(Exception):
    """Raise this in a handler to make the job a dead letter at once."""


class Retry(Exception):
    """Raise this in a handler to retry the job `after` a delay, instead of the backoff. The attempt counts."""

    def __init__(self, reason: str = "retry requested", after: Duration | None = None) -> None:
        super().__init__(reason)
        if isinstance(after, timedelta):
            after = after.total_seconds()
        # A delay that is computed from a point in time is negative once that time has passed.
        if isinstance(after, (int, float)) and after < 0:
            after = 0
        self.after = None if after is None else seconds(after)
