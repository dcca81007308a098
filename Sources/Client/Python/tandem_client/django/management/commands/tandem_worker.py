"""The command `manage.py tandem_worker`."""

from __future__ import annotations

import argparse
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, task_backends

from ...._command import add_arguments, select_queues, serve
from ...._discovery import warn_of_failures
from ...._errors import TandemError
from ...._exit import CommandExit
from ..._backend import TandemBackend
from ..._handler import DjangoHandler, close_databases, forget_caches


class Command(BaseCommand):  # type: ignore[misc, unused-ignore]
    help = "Runs the tasks of a Tandem backend until SIGTERM. Missing queues are created. -v 2 logs each task."

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._exit = CommandExit()

    def run_from_argv(self, argv: list[str]) -> None:
        """`call_command` skips this method, so it never ends its caller's process."""
        with self._exit:
            super().run_from_argv(argv)

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument("--backend", default=DEFAULT_TASK_BACKEND_ALIAS, help="the backend's name in TASKS")
        add_arguments(parser)

    def handle(self, *_: object, **arguments: Any) -> None:
        alias = arguments["backend"]
        backend = task_backends[alias] if alias in task_backends else None
        if not isinstance(backend, TandemBackend):
            raise CommandError(f'TASKS["{alias}"] must have the BACKEND "tandem_client.django.TandemBackend".')
        if not (known := backend.queues or arguments["queue"]):
            raise CommandError("QUEUES is empty, so name the queues with --queue.")
        warn_of_failures(backend.import_tasks())
        forget_caches()
        if arguments["preload"]:
            close_databases()
        arguments["verbose"] = arguments["verbosity"] > 1
        try:
            names = select_queues(known, arguments)
            if arguments["verbosity"]:
                self.stdout.write(f"Running the tasks of: {', '.join(names)}")
            queues = [(backend.queue(name), DjangoHandler(alias, name)) for name in names]
            serve(queues, arguments, backend.options["QUEUE_SETTINGS"], self._exit)
        except (TandemError, RuntimeError, ValueError) as error:
            raise CommandError(str(error)) from error
