"""Compares the settings that an application declares with those of its existing queue."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from typing import Any

from ._options import TaskOptions, timetable
from ._transport import log
from ._values import DURATION_SETTINGS, JSON, QueueSettings, seconds, settings_json

# The first two change while a queue is in use, and the cluster hides the secrets of the third.
_IGNORED = ("after", "paused", "push")
# The options of `tandem queue set` that are not named after their setting.
_FLAGS = {
    "timeout": "job-timeout",
    "recipient": "to",
    "recipients": "to",
    "recipientPrefix": "to-prefix",
    "sender": "from",
    "labels": "label",
}
# How that command turns a setting off.
_OFF = {"timeout": "0s", "delay": "0s", "rate": "off", "ratePerGroup": "off", "removeHandled": "off", "deadTo": ""}
_OFF.update(maxMessages="0", maxBytes="0")
_SIZE_UNITS = ("B", "KiB", "MiB", "GiB", "TiB")


def warn_of_drift(queue: str, declared: QueueSettings, status: JSON, url: str) -> None:
    """The worker changes nothing itself, because an operator may have chosen the present value."""
    settings = settings_json(declared)
    changes = {}
    for name, value in settings.items():
        is_left_to_cluster = value is None and name not in _OFF
        if not (name in _IGNORED or is_left_to_cluster or _matches(name, value, status)):
            changes[name] = value
    if not changes:
        return
    differences = [f"{name} is {status.get(name)!r} instead of {value!r}" for name, value in changes.items()]
    # Before it gives a queue other recipients, the command asks for the cleanup. Only the application can choose one.
    if "removeHandled" in settings and any(name.startswith("recipient") for name in changes):
        changes["removeHandled"] = settings["removeHandled"]
    command = ["tandem", "queue", "set", queue, f"--url={url}"]
    for name, value in changes.items():
        flag = _FLAGS.get(name) or re.sub("([A-Z])", r"-\1", name).lower()
        for argument in _arguments(name, value):
            command += [f"--{flag}", argument]
    text = "The queue %s differs from QUEUE_SETTINGS: %s. To change it, run: %s"
    log.warning(text, queue, ", ".join(differences), shlex.join(command))


def warn_if_draining(queue: str, status: JSON) -> None:
    if status.get("draining"):
        text = "The queue %s is draining, because another queue has replaced it. Stop its workers once it is empty."
        log.warning(text, queue)


def warn_of_ineffective_options(queue: str, tasks: Mapping[str, TaskOptions], status: JSON) -> None:
    limit = status.get("attempts")
    limits_groups = status.get("ordered") or status.get("maxLeasedPerGroup")
    for task, options in tasks.items():
        if limit and (options.get("attempts") or 0) > limit:
            text = "The task %s gets only the %d attempts of the queue %s. Raise them with tandem queue set."
            log.warning(text, task, limit, queue)
        if options.get("group") and timetable(options) and not limits_groups:
            text = (
                "The jobs of the periodic task %s can overlap, because the queue %s is not ordered. An ordered queue "
                "also runs all jobs without a group one at a time. To order it, run: %s"
            )
            log.warning(text, task, queue, shlex.join(["tandem", "queue", "set", queue, "--ordered", "true"]))


def _matches(name: str, value: Any, status: JSON) -> bool:
    actual = status.get(name)
    if name == "labels":
        return bool(value.items() <= (actual or {}).items())
    if name == "recipients":
        return set(value) == set(actual or [status.get("recipient")])
    try:
        return _normalized(name, value) == _normalized(name, actual)
    except ValueError:
        # The printed command explains what is wrong with the value.
        return False


def _normalized(name: str, value: Any) -> object:
    """The cluster omits what is off, and writes 60s as 1m."""
    if not value:
        return None
    if name in DURATION_SETTINGS:
        return round(seconds(value), 3) or None
    if name == "backoff":
        return [_normalized("delay", step) for step in value]
    if name == "maxBytes":
        unit = str(value).lstrip("0123456789")
        return int(str(value).removesuffix(unit)) << 10 * _SIZE_UNITS.index(unit or "B")
    if name in ("rate", "ratePerGroup"):
        count, _, period = str(value).partition("/")
        return int(count), seconds(period if period[:1].isdecimal() else f"1{period}")
    return sorted(_arguments(name, value))


def _arguments(name: str, value: Any) -> list[str]:
    if value is None:
        return [_OFF[name]]
    if isinstance(value, dict):
        return [f"{key}={each}" for key, member in value.items() for each in _arguments(name, member)]
    if isinstance(value, (list, tuple)):
        return [",".join(value)] if name == "backoff" else list(value)
    return [str(value).lower() if isinstance(value, bool) else str(value)]
