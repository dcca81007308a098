"""The project's own tests, for `manage.py test`."""

from django.contrib.auth.models import Group
from django.core.management import call_command
from django.test import TransactionTestCase

from .tasks import create_group


class First(TransactionTestCase):
    def test_leaves_a_job(self):
        self.assertEqual(create_group.enqueue("left").status, "READY")

    def test_runs_only_its_own_job(self):
        create_group.enqueue(self.id())
        call_command("tandem_worker", threads=1, until_empty=True)
        self.assertEqual([group.name for group in Group.objects.all()], [self.id()])


class Second(First):
    """With --parallel, this runs in another process."""
