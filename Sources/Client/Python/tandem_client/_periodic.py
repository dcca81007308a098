"""Stores a queue's periodic tasks as recurring messages."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping
from urllib.parse import quote

from ._errors import Rejected, TandemError
from ._routes import check_sender, recipient_of
from ._transport import Transport, is_temporary, log, target
from ._values import JSON, without_none

_RETRY_SECONDS = 5
# Gateways have no recurring messages.
_UNSUPPORTED = "not-on-this-engine"


async def store_periodic_tasks(transport: Transport, queue: str, status: JSON, tasks: Mapping[str, JSON]) -> None:
    """Outlasts outages and a full disk. Raises only for an invalid timetable, which is a mistake in the code."""
    try:
        recipient = recipient_of(queue, status)
        check_sender(queue, status, recipient)
    except Rejected as error:
        for task in tasks:
            _report_unscheduled(queue, task, error)
        return
    # A renamed queue that keeps its recipient also keeps these names, and so gets no second timetable. They stay inside
    # the prefix of a confined token.
    names = {task: f"{recipient}.periodic.{task}" for task in tasks}
    for task, settings in tasks.items():
        job = {**settings["message"], "sender": recipient, "recipient": recipient}
        try:
            await _store_through_outages(transport, names[task], {**settings, "message": job})
        except TandemError as error:
            if error.status in (400, 422) and error.type != _UNSUPPORTED:
                raise Rejected(f"Can't store the periodic task {task} of {queue}: {error}", error.problem) from error
            _report_unscheduled(queue, task, error)
    for prefix in sorted({f"{recipient}.periodic.", f"{queue}.periodic."}):
        for name in await _stored_names(transport, prefix):
            if name not in names.values():
                # During a deploy, it may belong to a newer worker.
                command = shlex.join(["tandem", "recurring", "remove", name])
                log.warning("The periodic task %s is no longer in the code. To remove it, run: %s", name, command)


def _report_unscheduled(queue: str, task: str, error: TandemError) -> None:
    remedy = " Enqueue the task from a scheduler such as cron instead." if error.type == _UNSUPPORTED else ""
    log.error("Can't schedule the periodic task %s of %s. The worker continues. %s%s", task, queue, error, remedy)


async def _store_through_outages(transport: Transport, name: str, settings: JSON) -> None:
    while True:
        try:
            return await _store(transport, name, settings)
        except TandemError as error:
            if not is_temporary(error):
                raise
            log.warning("Can't store the periodic task %s yet; retrying: %s", name, error)
            await transport.network.sleep(_RETRY_SECONDS)


async def _store(transport: Transport, name: str, settings: JSON) -> None:
    path = "/recurring/" + quote(name, safe="")
    try:
        created = await transport.call("PUT", path, settings, headers={"If-None-Match": "*"})
        log.info("Stored the periodic task %s: %s", name, _text(_definition(created)))
        return
    except TandemError as error:
        if error.status != 412:
            raise
    try:
        old = _definition(await transport.call("GET", path))
        # Unlike PUT, this keeps a pause.
        new = _definition(await transport.call("PATCH", path, settings))
    except TandemError as error:
        if error.type != "no-such-recurring-message":
            raise
        scope = f"sent:{settings['message']['sender']}"
        log.warning("Can't update %s, which another subject has stored. Give the token the scope %s.", name, scope)
        return
    if new != old:
        # An older worker that restarts during a deploy also does this, and so undoes the newer timetable.
        log.warning("Changed the periodic task %s from %s to %s", name, _text(old), _text(new))


def _definition(recurring: JSON) -> JSON:
    fields = {name: recurring.get(name) for name in ("cron", "timeZone", "every")}
    fields.update({name: recurring["message"].get(name) for name in ("recipient", "expires", "group", "priority")})
    return without_none(fields)


def _text(definition: JSON) -> str:
    return json.dumps(definition, ensure_ascii=False)


async def _stored_names(transport: Transport, prefix: str) -> list[str]:
    names: list[str] = []
    page: JSON = {"next": target("/recurring", {"prefix": prefix, "preview": 1}), "more": True}
    try:
        while page["more"]:
            page = await transport.call("GET", page["next"])
            names += [each["name"] for each in page["recurring"]]
    except TandemError as error:
        if error.type != _UNSUPPORTED:
            log.warning("Can't check for periodic tasks that have left the code: %s", error)
    return names
