"""Checks ENQUEUE_ON_COMMIT. `manage.py shell` imports this module to run it."""

import socket
import unittest

from django.db import transaction
from django.tasks import default_task_backend as backend
from django.tasks.exceptions import TaskResultDoesNotExist
from tandem_client import Rejected, Unavailable

from .tasks import create_group

raises = unittest.TestCase().assertRaisesRegex

create_group.enqueue("outside").refresh()
with transaction.atomic("other"):
    with transaction.atomic():
        names = ["committed"]
        result = create_group.enqueue(names)
        names.clear()
        raises(TypeError, "not JSON", create_group.enqueue, object())
        with transaction.atomic():
            create_group.enqueue("rolled back")
            transaction.set_rollback(True)
    raises(TaskResultDoesNotExist, "after the commit", result.refresh)
    raises(TaskResultDoesNotExist, "after the commit", lambda: result.id)
    assert "create_group" in repr(result)
    assert backend.queue("default").status()["unread"] == 1
assert backend.get_result(result.id).args == [["committed"]]
assert backend.queue("default").status()["unread"] == 2

too_large = "x" * 2**21
for names in ([too_large, "a", too_large, "b"], ["c", "d", too_large]):
    with raises(Rejected, "bytes") as refusal, transaction.atomic():
        results = [create_group.enqueue(name) for name in names]
        # The error must not be left to a job that is rolled back.
        with transaction.atomic():
            create_group.enqueue("rolled back")
            transaction.set_rollback(True)
    assert len(refusal.exception.__notes__) == names.count(too_large)
    for name, result in zip(names, results, strict=True):
        if name == too_large:
            raises(TaskResultDoesNotExist, "not stored", result.refresh)
        else:
            assert backend.get_result(result.id).args == [name]
assert backend.queue("default").status()["unread"] == 6

# Nothing listens on this port. The outage follows one stored job and one refused job.
with socket.socket() as closed, raises(Unavailable, "") as outage:
    closed.bind(("127.0.0.1", 0))
    with transaction.atomic():
        stored, *lost = [create_group.enqueue(name) for name in ("stored", too_large)]
        transaction.on_commit(lambda: backend.options.update(URL=f"127.0.0.1:{closed.getsockname()[1]}", TIMEOUT=0.2))
        lost += [create_group.enqueue(name) for name in "efg"]
notes = [note.partition(" after the commit")[0] for note in outage.exception.__notes__]
assert notes == [f"{verb} enqueue {create_group.module_path}" for verb in ["Can't"] * 2 + ["Did not"] * 2], notes
assert stored.id
for result in lost:
    raises(TaskResultDoesNotExist, "not stored", result.refresh)
