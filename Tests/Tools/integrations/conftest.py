import pytest
from harness import Sandbox


@pytest.fixture
def sandbox(tmp_path):
    with Sandbox(tmp_path) as sandbox:
        yield sandbox


@pytest.fixture
def node(sandbox):
    return sandbox.cluster(1)[0]
