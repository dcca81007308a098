"""A `TEST_RUNNER` that keeps the tests' jobs away from the real cluster and its workers."""

from __future__ import annotations

import contextlib
from typing import Any

from django.core.management.base import CommandError
from django.test.runner import DiscoverRunner, ParallelTestSuite, RemoteTestRunner
from django.test.utils import iter_test_cases

from .._testing import temporary_node
from ._backend import discard_test_jobs


class _RemoteRunner(RemoteTestRunner):  # type: ignore[misc, unused-ignore]
    def run(self, test: Any) -> Any:
        """With --parallel, each process has its own database, so it must not get the jobs of the others."""
        with temporary_node():
            return super().run(test)


class _ParallelSuite(ParallelTestSuite):  # type: ignore[misc, unused-ignore]
    runner_class = _RemoteRunner


class TandemRunner(DiscoverRunner):  # type: ignore[misc, unused-ignore]
    """Points every Tandem backend at a new node, and empties its queues after each test."""

    parallel_test_suite = _ParallelSuite

    def run_tests(self, *args: Any, **kwargs: Any) -> Any:
        with contextlib.ExitStack() as stack:
            try:
                stack.enter_context(temporary_node())
            except RuntimeError as error:
                raise CommandError(str(error)) from error
            return super().run_tests(*args, **kwargs)

    def build_suite(self, *args: Any, **kwargs: Any) -> Any:
        suite = super().build_suite(*args, **kwargs)
        for test in iter_test_cases(suite):
            test.addCleanup(discard_test_jobs)
        return suite
