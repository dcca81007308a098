"""Django on a gateway. `Tests/Tools/phases/clients PATH --django` runs this test."""

import pytest
from harness import Sandbox
from workers import PYTHON

APPLICATION = """
import sys
import django
from django.conf import settings
from django.tasks import task

backend = {"BACKEND": "tandem_client.django.TandemBackend", "OPTIONS": {"URL": sys.argv[1]}}
settings.configure(SECRET_KEY="test", TASKS={"default": backend})
django.setup()

@task
def report():
    return "large"

report.enqueue()
"""


@pytest.mark.parametrize("server, wants_result", [("node", True), ("gateway", False)])
def test_a_task_asks_only_for_a_result_that_django_can_read(
    sandbox: Sandbox, request: pytest.FixtureRequest, server: str, wants_result: bool
) -> None:
    target = request.getfixturevalue(server)
    sandbox.run(PYTHON, sandbox.write("application.py", APPLICATION), target.url)
    [job] = target.messages("default")
    assert ("tandem-result" in job.get("attributes", {})) == wants_result
