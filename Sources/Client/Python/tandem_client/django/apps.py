"""Gives the app a label of its own. The default would be "django"."""

from django.apps import AppConfig


class TandemConfig(AppConfig):  # type: ignore[misc, unused-ignore]
    name = "tandem_client.django"
    label = "tandem_client"
