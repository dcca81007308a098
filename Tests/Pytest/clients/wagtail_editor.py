"""Edits a page through Wagtail's admin, and searches for each new title."""

import time

from django.contrib.auth.models import User
from django.tasks import default_task_backend
from django.test import Client
from home.models import HomePage


def has_unfinished_tasks():
    status = default_task_backend.queue("default").status()
    # The backlog does not include running tasks.
    return status["backlog"] > 0 or status["leased"] > 0


def edit(count):
    browser = Client()
    browser.force_login(User.objects.get_or_create(username="editor", is_superuser=True)[0])
    page = HomePage.objects.get()
    for number in range(count):
        title = f"edition{number}of{count}"
        form = {"title": title, "slug": page.slug, "action-publish": "1"}
        assert browser.post(f"/admin/pages/{page.pk}/edit/", form).status_code == 302
        deadline = time.monotonic() + 120
        while has_unfinished_tasks():
            assert time.monotonic() < deadline
            time.sleep(0.02)
        assert list(HomePage.objects.search(title)) == [page], f"the search misses {title}"
