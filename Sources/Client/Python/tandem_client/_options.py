"""What is declared beside a task's function."""

from __future__ import annotations

from typing import TypedDict

from ._values import JSON, Duration, duration, seconds, time_limit


class TaskOptions(TypedDict, total=False):
    timeout: Duration | None
    attempts: int | None
    cron: str | None
    every: Duration | None
    time_zone: str | None
    expires: Duration | None
    group: str | None


class JobOptions(TypedDict):
    expires: Duration | None
    group: str | None


def check_options(options: TaskOptions) -> None:
    if unknown := options.keys() - TaskOptions.__annotations__.keys():
        raise TypeError(f"A task has no option {min(unknown)!r}. Use {', '.join(TaskOptions.__annotations__)}.")
    time_limit(options.get("timeout"))
    check_count("attempts", options.get("attempts"))
    has_cron = options.get("cron") is not None
    if (every := options.get("every")) is not None:
        if has_cron:
            raise ValueError("A task has one timetable. Set either cron or every.")
        if seconds(every) < 1:
            raise ValueError(f"every must be at least 1 second, not {every!r}.")
    if options.get("time_zone") and not has_cron:
        raise ValueError("time_zone applies only to cron. Set that too, or omit it.")
    if (expires := options.get("expires")) is not None and seconds(expires) == 0:
        raise ValueError("expires must be longer than 0 seconds. Omit it to keep the task's jobs until they run.")
    if (group := options.get("group")) is not None and not (isinstance(group, str) and group):
        raise ValueError(f"group must be text that is not empty, not {group!r}.")


def job_options(options: TaskOptions) -> JobOptions:
    """What each job of the task gets, whether it is periodic or enqueued."""
    return {"expires": options.get("expires"), "group": options.get("group")}


def check_count(name: str, count: object, is_optional: bool = True) -> None:
    is_omitted = count is None and is_optional
    if not is_omitted and (not isinstance(count, int) or count < 1):
        raise ValueError(f"{name} must be a whole number from 1, not {count!r}.")


def timetable(options: TaskOptions, default_zone: str = "UTC") -> JSON | None:
    """The fields of a periodic task's recurring message."""
    if (every := options.get("every")) is not None:
        return {"every": duration(every)}
    if (cron := options.get("cron")) is not None:
        return {"cron": cron, "timeZone": options.get("time_zone") or default_zone}
    return None
