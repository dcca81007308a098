"""The scripts work in a directory whose name has a space, and with the settings of the caller's shell."""

import shutil

import pytest
from harness import ROOT, Sandbox


@pytest.fixture(autouse=True)
def copy_scripts(sandbox: Sandbox) -> None:
    for folder in ["deploy", "Tests/Tools"]:
        shutil.copytree(ROOT / folder, sandbox.directory / "my sources" / folder)


def test_cdpath_is_ignored(sandbox: Sandbox) -> None:
    assert sandbox.run("env", "CDPATH=.", "my sources/deploy/test", "--help").startswith("Usage:")


def test_library_is_preloaded(sandbox: Sandbox) -> None:
    assert "/slow-disk/" in sandbox.run("my sources/Tests/Tools/slow-disk", "20", "cat", "/proc/self/maps")


@pytest.mark.parametrize(("given", "expected"), [("mirror", "127.0.0.1,localhost,mirror"), ("*", "*")])
def test_proxy_exceptions_of_the_caller_remain(sandbox: Sandbox, given: str, expected: str) -> None:
    script = "source 'my sources/deploy/lib.sh' && bypass_proxy_for_loopback && printenv no_proxy"
    assert sandbox.run("env", f"no_proxy={given}", "bash", "-c", script) == expected


def test_checkout_with_the_settings_of_windows_changes_no_file(sandbox: Sandbox) -> None:
    git = ["git", f"--git-dir={ROOT}/.git", "--work-tree=.", "-c", "core.autocrlf=true"]
    sandbox.run(*git, "checkout-index", "--all")
    for line in sandbox.run(*git, "ls-files", "--eol").splitlines():
        stored, checked_out = line.split()[:2]
        assert stored.removeprefix("i/") == checked_out.removeprefix("w/"), line
