"""The command `python -m tandem_client work MODULE`."""

from __future__ import annotations

import argparse
import logging
import sys

from ._child import LOG_FORMAT
from ._command import add_arguments, select_queues, serve
from ._discovery import warn_of_failures
from ._errors import TandemError
from ._exit import CommandExit
from ._tasks import import_tasks, registered_handlers


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tandem_client")
    summary = "Run the tasks that the modules register, until SIGTERM. Missing queues are created."
    work = parser.add_subparsers(dest="command", required=True).add_parser("work", help=summary, description=summary)
    work.add_argument("modules", nargs="+", metavar="MODULE", help="a module or package, such as app.tasks")
    add_arguments(work)
    work.add_argument("-v", "--verbose", action="store_true", help="log a line for each task")
    arguments = vars(parser.parse_args())
    modules = arguments["modules"]
    remedy = "Use a name such as app.tasks, in the directory that has app."
    for module in modules:
        if not all(module.split(".")):
            work.error(f"{module!r} is not a module's name. {remedy}")
    try:
        failures = import_tasks(modules)
    except ModuleNotFoundError as error:
        # A failed import inside the application needs its traceback.
        if not any(f"{module}.".startswith(f"{error.name}.") for module in modules):
            raise
        work.error(f"{error}. {remedy}")
    # This does nothing if the application has configured logging.
    logging.basicConfig(level=logging.INFO, format=LOG_FORMAT)
    warn_of_failures(failures)
    handlers = registered_handlers(modules)
    if not handlers:
        work.error(f"There are no tasks in {', '.join(modules)}. Decorate a function with @queue.task.")
    with CommandExit() as command_exit:
        try:
            queues = [(handlers[name].queue, handlers[name]) for name in select_queues(handlers, arguments)]
            serve(queues, arguments, {}, command_exit)
        except ValueError as error:
            work.error(str(error))
        except (TandemError, RuntimeError) as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
