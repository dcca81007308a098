"""Stores a queue's periodic tasks as recurring messages."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from urllib.parse import quote

from ._errors import Rejected, TandemError
from ._transport import Transport, is_temporary, log, target
from ._values import JSON

_RETRY_SECONDS = 5


async def store_periodic_tasks(transport: Transport, queue: str, tasks: Mapping[str, JSON]) -> None:
    """Outlasts outages and a full disk. Raises if the cluster rejects a task."""
    # The names stay inside the prefix of a confined token.
    prefix = f"{queue}.periodic."
    for task, settings in tasks.items():
        while True:
            try:
                await _store(transport, prefix + task, settings)
                break
            except TandemError as error:
                text = f"Can't store the periodic task {task} of {queue}"
                if not is_temporary(error):
                    raise Rejected(f"{text}: {error}", error.problem) from error
                log.warning("%s yet; retrying: %s", text, error)
                await transport.network.sleep(_RETRY_SECONDS)
    for name in await _stored_names(transport, prefix):
        if name.removeprefix(prefix) not in tasks:
            # During a deploy, it may belong to a newer worker.
            command = shlex.join(["tandem", "recurring", "remove", name])
            log.warning("The periodic task %s is no longer in the code. To remove it, run: %s", name, command)


async def _store(transport: Transport, name: str, settings: JSON) -> None:
    path = "/recurring/" + quote(name, safe="")
    try:
        await transport.call("PUT", path, settings, headers={"If-None-Match": "*"})
        return
    except TandemError as error:
        if error.status != 412:
            raise
    try:
        # Unlike PUT, this keeps a pause.
        await transport.call("PATCH", path, settings)
    except TandemError as error:
        if error.type != "no-such-recurring-message":
            raise
        scope = f"sent:{settings['message']['sender']}"
        log.warning("Can't update %s, which another subject has stored. Give the token the scope %s.", name, scope)


async def _stored_names(transport: Transport, prefix: str) -> list[str]:
    names: list[str] = []
    page: JSON = {"next": target("/recurring", {"prefix": prefix, "preview": 1}), "more": True}
    try:
        while page["more"]:
            page = await transport.call("GET", page["next"])
            names += [each["name"] for each in page["recurring"]]
    except TandemError as error:
        # Gateways and old clusters have no recurring messages.
        if error.type not in ("no-such-path", "not-on-this-engine"):
            log.warning("Can't check for periodic tasks that have left the code: %s", error)
    return names
