"""Messages, job queues and workers for Tandem. `Tandem` blocks, and `AsyncTandem` has the same methods for asyncio."""

from ._blocking import JobHandle, Queue, Tandem
from ._client import AsyncTandem
from ._errors import Fail, JobFailed, OutcomeUnknown, Rejected, ResultTimeout, Retry, TandemError, Unavailable
from ._handlers import Job
from ._queue import AsyncJobHandle, AsyncQueue
from ._tasks import Task

__all__ = [
    "AsyncJobHandle",
    "AsyncQueue",
    "AsyncTandem",
    "Fail",
    "Job",
    "JobFailed",
    "JobHandle",
    "OutcomeUnknown",
    "Queue",
    "Rejected",
    "ResultTimeout",
    "Retry",
    "Tandem",
    "TandemError",
    "Task",
    "Unavailable",
]
