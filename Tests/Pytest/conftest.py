import sys

import pytest
from harness import Sandbox, wait_for_http


def pytest_configure(config):
    config.addinivalue_line("markers", "ci: a test that CI runs, in a suite of which it runs only a part")
    config.addinivalue_line("markers", "slow: a test of load or of a slow tool, or a variant; CI leaves it to --full")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """pytest-xdist crashes if a test's captured log has a lone surrogate, as it does after tests of invalid text."""
    result = yield
    result.sections = [(title, text.encode(errors="backslashreplace").decode()) for title, text in result.sections]
    return result


@pytest.fixture
def sandbox(tmp_path):
    with Sandbox(tmp_path) as sandbox:
        yield sandbox


@pytest.fixture
def node(sandbox):
    return sandbox.cluster(1)[0]


@pytest.fixture
def origin(sandbox):
    port = sandbox.port()
    sandbox.start("python", "-m", "http.server", "--bind", "127.0.0.1", str(port))
    wait_for_http(f"http://127.0.0.1:{port}")
    return f"http://app.test:{port}"


@pytest.fixture
def report(capfd):
    """Prints a measurement even if the test passes."""

    def show(text):
        with capfd.disabled():
            # pytest-xdist discards the standard output of its processes.
            print(f"\n{text}", file=sys.stderr)

    return show
