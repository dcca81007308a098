"""`deploy/release record` replaces a record only after every check has passed. Stand-ins log the slow steps."""

import shutil
import subprocess

import pytest
from harness import ROOT, TIMEOUT

RELEASES = "Tests/Released/releases.txt"
EXAMPLES = "Tests/Released/ChangedExamples.txt"
STEPS = ["deploy/test", "Tests/Tools/phases/api", "Tests/Tools/phases/packages"]
STAND_IN = """#!/bin/sh
case "$TANDEM_NOTE_INTERFACE$TANDEM_NOTE_ENCODINGS $*" in
1* | *--note) echo record >>steps ;;
*) echo check >>steps && [ ! -e "$0.fails" ] ;;
esac
"""


def git(clone, *arguments):
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *arguments]
    return subprocess.check_output(command, cwd=clone, text=True, timeout=TIMEOUT).strip()


def record(clone, commit):
    command = [clone / "deploy/release", "record", commit]
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)


@pytest.fixture
def clone(tmp_path):
    """A repository whose last release is the parent of HEAD."""
    copied = ["deploy/release", "deploy/lib.sh", "Sources/Core/Format/Format.swift"]
    for path in [*copied, *STEPS, RELEASES]:
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
    for path in copied:
        shutil.copy(ROOT / path, tmp_path / path)
    for path in STEPS:
        (tmp_path / path).write_text(STAND_IN)
        (tmp_path / path).chmod(0o755)
    (tmp_path / EXAMPLES).write_text("# A heading\nREADME.md: tandem status\n  An upgrade step\n")
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "add", ".")
    for subject in ["released", "new"]:
        git(tmp_path, "commit", "--allow-empty", "--message", subject)
    (tmp_path / RELEASES).write_text(f"{git(tmp_path, 'rev-parse', 'HEAD~')} 1\n")
    return tmp_path


def test_a_release_is_recorded_after_the_checks(clone):
    result = record(clone, "HEAD")
    assert result.returncode == 0, result.stderr
    assert (clone / "steps").read_text().split() == ["check"] * 3 + ["record"] * 4
    commit, data_format = (clone / RELEASES).read_text().split()[-2:]
    assert git(clone, "rev-parse", "HEAD").startswith(commit)
    assert int(data_format) >= int((ROOT / RELEASES).read_text().split()[-1])
    assert (clone / EXAMPLES).read_text() == "# A heading\n"


@pytest.mark.parametrize("step", STEPS)
def test_a_failed_check_records_nothing(clone, step):
    (clone / f"{step}.fails").touch()
    assert record(clone, "HEAD").returncode != 0
    assert "record" not in (clone / "steps").read_text()
    assert len((clone / RELEASES).read_text().splitlines()) == 1


def test_an_old_commit_and_changed_sources_are_refused(clone):
    assert "is not newer than the last release" in record(clone, "HEAD~").stderr
    (clone / "Sources/New.swift").touch()
    assert "Sources/New.swift" in record(clone, "HEAD").stderr
    assert not (clone / "steps").exists()
