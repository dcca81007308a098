"""Django while SECRET_KEY rotates. `Tests/Tools/phases/clients PATH --django` runs this test."""

import pytest
from harness import Node, Sandbox
from workers import PYTHON

APPLICATION = """
import sys
import django
from django.conf import settings
from django.core.management import call_command
from django.tasks import task

role, url, key, *fallbacks = sys.argv[1:]
settings.configure(
    SECRET_KEY=key,
    SECRET_KEY_FALLBACKS=fallbacks,
    INSTALLED_APPS=["tandem_client.django"],
    TASKS={"default": {"BACKEND": "tandem_client.django.TandemBackend", "OPTIONS": {"URL": url}}},
)
django.setup()

@task(takes_context=True)
def print_id(context):
    print(context.task_result.id)

if role == "sender":
    print(print_id.enqueue().id)
else:
    call_command("tandem_worker", threads=1, until_empty=True)
"""


@pytest.mark.parametrize("sender, worker", [("old", "new old"), ("new old", "old new"), ("new old", "new old")])
def test_a_task_sees_the_id_of_its_sender(sandbox: Sandbox, node: Node, sender: str, worker: str) -> None:
    application = sandbox.write("application.py", APPLICATION)
    id = sandbox.run(PYTHON, application, "sender", node.url, *sender.split())
    assert id.startswith("default:")
    assert id in sandbox.run(PYTHON, application, "worker", node.url, *worker.split()).splitlines()
