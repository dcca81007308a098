"""A function call as a job: `{"task": NAME, "args": [...], "kwargs": {...}}`, and its trace."""

from __future__ import annotations

import contextlib
import functools
import inspect
import re
import secrets
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from ._errors import Fail, Retry
from ._handlers import Job
from ._values import JSON, encode, without_none

_TRACED_KEY = re.compile("trace [0-9a-f]{16} (?P<traceparent>[0-9a-f-]{55})(?: (?P<tracestate>.+))?")
_KEY_LENGTH_MAX = 255


def call_content(
    name: str,
    function: Callable[..., Any],
    args: Sequence[Any],
    kwargs: Mapping[str, Any],
    normalize: Callable[[Any], Any] = lambda value: value,
) -> JSON:
    """Raises a TypeError that names the argument if the function could not be called with it in a worker."""
    try:
        bound = _bind(function, args, kwargs)
    except TypeError as error:
        raise TypeError(f"Can't enqueue {name}: {error}.") from None
    # The keywords come first, because those of **kwargs have no parameter of their own.
    for argument, value in {**kwargs, **bound.arguments}.items():
        try:
            value = normalize(value)
            encode(value)
            _check_keys(value)
        except (TypeError, ValueError) as error:
            raise TypeError(f"Can't enqueue {name}: the argument {argument!r} is not JSON: {error}.") from None
    return {"task": name, "args": normalize(args), "kwargs": normalize(kwargs)}


def task_name(content: object) -> str | None:
    name = content.get("task") if isinstance(content, dict) else None
    return name if isinstance(name, str) else None


def parse_call(content: Any) -> tuple[str, list[Any], JSON]:
    name = task_name(content)
    if name is None:
        raise Fail('malformed task: the content must be a JSON object such as {"task":"NAME","args":[],"kwargs":{}}')
    if unknown := content.keys() - {"task", "args", "kwargs"}:
        raise Fail(f"malformed task: unknown field {min(unknown)!r}; use task, args and kwargs")
    args, kwargs = content.get("args", []), content.get("kwargs", {})
    if not isinstance(args, list) or not isinstance(kwargs, dict):
        raise Fail("malformed task: args must be an array, and kwargs an object")
    return name, args, kwargs


def unknown_task(name: str, known: Iterable[str]) -> Retry:
    """During a deploy, a newer worker may have the task."""
    return Retry(f"unknown task {name!r}; this worker has: {', '.join(sorted(known)) or 'none'}")


def is_mismatch(
    error: BaseException, function: Callable[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]
) -> bool:
    """Whether a call raised the error because the function does not take these arguments."""
    if not isinstance(error, TypeError):
        return False
    inner = inspect.unwrap(function)
    code = getattr(inner, "__code__", None)
    if any(frame.f_code is code for frame, _ in traceback.walk_tb(error.__traceback__)):
        return False
    try:
        _bind(function, args, kwargs)
    except TypeError:
        return True
    except ValueError:
        # Some functions in C have no signature.
        return False
    # A decorator has passed the arguments on. Python's own message then names the function that refused them.
    return code is not None and re.match(rf"(\S+\.)?{re.escape(code.co_name)}\(\) ", str(error)) is not None


def _bind(function: Callable[..., Any], args: Sequence[Any], kwargs: Mapping[str, Any]) -> inspect.BoundArguments:
    options: dict[str, Any] = {}
    if sys.version_info >= (3, 14):
        import annotationlib

        # An annotation may name something that is imported only for type checkers.
        options["annotation_format"] = annotationlib.Format.FORWARDREF
    # A decorator may supply some of the arguments of the function that it wraps.
    signature = inspect.signature(function, follow_wrapped=False, **options)
    # This names a misspelled keyword, where `bind` would name the parameter that is then missing.
    signature.bind_partial(*args, **kwargs)
    return signature.bind(*args, **kwargs)


def _check_keys(value: object) -> None:
    """JSON would silently turn other keys into text."""
    if isinstance(value, dict):
        for key, member in value.items():
            if not isinstance(key, str):
                raise TypeError(f"the key {key!r} is not text")
            _check_keys(member)
    elif isinstance(value, (list, tuple)):
        for item in value:
            _check_keys(item)


@functools.cache
def _propagator() -> Any:
    """None without OpenTelemetry."""
    try:
        from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
    except ImportError:
        return None
    return TraceContextTextMapPropagator()


def trace_attributes() -> dict[str, str]:
    attributes: dict[str, str] = {}
    if _propagator():
        _propagator().inject(attributes)
    return attributes


def key_and_trace(key: str | None) -> tuple[str | None, dict[str, str]]:
    """A job's idempotency key, and the attributes of its trace.

    The cluster rejects a repeated key with other attributes, so the key must determine them. The caller's own key gets
    none. A generated key contains them, because the caller can repeat it after `OutcomeUnknown`.
    """
    if key is None and (trace := trace_attributes()):
        key = f"trace {secrets.token_hex(8)} {trace['traceparent']}"
        with_state = f"{key} {trace.get('tracestate', '')}".rstrip()
        if len(with_state) <= _KEY_LENGTH_MAX:
            key = with_state
    match = _TRACED_KEY.fullmatch(str(key))
    return key, without_none(match.groupdict()) if match else {}


def continue_trace(job: Job) -> contextlib.AbstractContextManager[object]:
    """A hook that runs the task in a span, as a child of the sender's."""
    if not _propagator():
        return contextlib.nullcontext()
    from opentelemetry import trace

    attributes = {
        "messaging.system": "tandem",
        "messaging.destination.name": job.message["recipient"],
        "messaging.message.id": str(job.id),
    }
    span: contextlib.AbstractContextManager[object] = trace.get_tracer("tandem_client").start_as_current_span(
        f"run {task_name(job.content)}", _propagator().extract(job.attributes), trace.SpanKind.CONSUMER, attributes
    )
    return span
