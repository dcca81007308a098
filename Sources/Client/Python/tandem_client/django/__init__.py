"""A backend for `django.tasks`, and an app with the command `tandem_worker`. It needs Django 6.0 or newer."""

from ._backend import TandemBackend

__all__ = ["TandemBackend"]
