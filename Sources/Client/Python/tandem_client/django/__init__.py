"""A backend for `django.tasks`, and an app with the command `tandem_worker`. It needs Django 6.0 or newer."""

from ._backend import TandemBackend
from ._options import task_options

__all__ = ["TandemBackend", "task_options"]
