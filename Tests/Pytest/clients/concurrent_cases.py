"""Runs the cases of a scenario table concurrently, because they mostly wait."""

import concurrent.futures
import re

import pytest

# The set-up of the first case runs the whole table, so the usual limit for one test is too short.
TABLE_TIMEOUT = pytest.mark.timeout(900)


def run_selected_cases(request, run, threads):
    """Calls run(directory, case) for each selected case of the module, and returns the finished futures by case.

    No thread may outlive the call. pytest deletes a variable from os.environ after each test, which raises KeyError
    in a thread that is reading the environment, for example to send a request or to start a process.
    """
    tests = [item for item in request.session.items if item.module is request.module]
    selected = [test.callspec.params["case"] for test in tests if request.fixturename in test.fixturenames]
    paths = request.getfixturevalue("tmp_path_factory")
    directories = {case: paths.mktemp(re.split(r"\W", case)[0]) for case in selected}
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        return {case: pool.submit(run, directories[case], case) for case in selected}
