"""Checks the IDs of results. `manage.py shell` imports this module to run it."""

import unittest

from django.conf import settings
from django.tasks import default_task_backend as backend
from django.tasks.exceptions import TaskResultDoesNotExist
from django.test import override_settings

from .tasks import create_group

raises = unittest.TestCase().assertRaisesRegex

for queue in ["default", "long" * 20 + "a", "long" * 20 + "b"]:
    alice, bob = (create_group.using(queue_name=queue).enqueue(name) for name in ("alice", "bob"))
    assert len(bob.id) < 64
    found = backend.get_result(bob.id)
    assert (found.id, found.args, found.task.queue_name) == (bob.id, ["bob"], queue)
    label, job, _ = alice.id.split(":")
    for guess in [f"{label}:{job}", f"{queue}:{job}", f"{label}:{job}:{bob.id.rpartition(':')[2]}"]:
        raises(TaskResultDoesNotExist, "not the ID of a result", backend.get_result, guess)

old_key = settings.SECRET_KEY
with override_settings(SECRET_KEY="rotated"):
    raises(TaskResultDoesNotExist, "another SECRET_KEY", bob.refresh)
    with override_settings(SECRET_KEY_FALLBACKS=[old_key]):
        assert backend.get_result(bob.id).id == bob.id
