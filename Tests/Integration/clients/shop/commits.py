"""Checks ENQUEUE_ON_COMMIT. `manage.py shell` imports this module to run it."""

import unittest

from django.db import transaction
from django.tasks import default_task_backend as backend
from django.tasks.exceptions import TaskResultDoesNotExist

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
    assert backend.queue("default").status()["unread"] == 1
assert backend.get_result(result.id).args == [["committed"]]
assert backend.queue("default").status()["unread"] == 2
