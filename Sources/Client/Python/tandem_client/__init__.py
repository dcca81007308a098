"""Messages, job queues and workers for Tandem. `Tandem` blocks, and `AsyncTandem` has the same methods for asyncio."""

from ._blocking import JobHandle, Queue, Tandem
from ._client import AsyncTandem
from ._errors import (
    Fail,
    JobFailed,
    JobTimeout,
    LastDiffers,
    OutcomeUnknown,
    Rejected,
    ResultTimeout,
    Retry,
    TandemError,
    Unavailable,
)
from ._handlers import Job, current_job
from ._job_handle import AsyncJobHandle
from ._queue import AsyncQueue
from ._tasks import Task

__all__ = [
    "AsyncJobHandle",
    "AsyncQueue",
    "AsyncTandem",
    "Fail",
    "Job",
    "JobFailed",
    "JobHandle",
    "JobTimeout",
    "LastDiffers",
    "OutcomeUnknown",
    "Queue",
    "Rejected",
    "ResultTimeout",
    "Retry",
    "Tandem",
    "TandemError",
    "Task",
    "Unavailable",
    "current_job",
]
