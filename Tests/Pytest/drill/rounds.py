"""The end of every round: the recovery, and the checks."""

import contextlib

import log_files
from harness import Sandbox
from ledger import Ledger
from machines import Cluster
from recovery import BACKUP_FILE


@contextlib.contextmanager
def cluster_under_traffic(directory, names, **options):
    """Adds the story of the last round to a failure. The nodes' logs stay in the directory."""
    directory.mkdir(exist_ok=True)
    with Sandbox(directory) as sandbox:
        cluster = Cluster(sandbox, names, **options)
        try:
            with Ledger(cluster) as ledger:
                yield cluster, ledger
        except Exception as error:
            cluster.note(f"FAILED: {error!r}")
            for machine in cluster.machines:
                cluster.note(f"/status of {machine.name}: {machine.try_status()}")
            story = (directory / "story").read_text()
            error.add_note(f"The last round in {directory}:\n{story.rpartition('=== ')[2]}")
            raise


def recover_and_check(disaster, operator, ledger):
    """Returns the IDs of the lost messages, by content."""
    cluster = disaster.cluster
    unavoidable = disaster.unavoidable_loss()
    operator.recover()
    # The doctor has found nothing to recover, so writes must succeed before the operator does anything else.
    if cluster.has_small_disks:
        ledger.advance(1)
    operator.rebuild()
    ledger.advance()

    lost = ledger.write_off_losses()
    cluster.note(f"lost {lost}")
    if "restore" in operator.actions():
        unavoidable -= log_files.contents_in((cluster.sandbox.directory / BACKUP_FILE).read_bytes())
    assert lost.keys() <= unavoidable, f"a surviving node had {sorted(lost.keys() - unavoidable)}"
    for content, message_id in lost.items():
        is_unreadable = content in disaster.corrupted
        assert any(covers(loss, message_id, is_unreadable) for loss in operator.announced_losses()), (
            f"the doctor did not announce the loss of {content}, with the ID {message_id}"
        )
    return lost


def covers(loss, message_id, is_unreadable):
    is_after_the_end = loss["after"] is not None and message_id > loss["after"]
    return is_after_the_end or (is_unreadable and loss["unreadableEntries"])
