"""A volume that is cut off during writeback, and mounted again without a reboot."""

import time
from pathlib import Path

from harness import TIMEOUT, wait_until

PAGE_BYTES = 4096
# The page of the index that lists each recipient's messages.
RECIPIENTS_PAGE = slice(3 * PAGE_BYTES, 4 * PAGE_BYTES)


def test_a_half_written_index_loses_no_job(sandbox, node):
    index = sandbox.directory / "tandem-a/view.db"

    def stop_after_indexing(jobs, last_name):
        """The indexer collects entries for a moment, so a stop may come too early to write them."""
        node.send(*["job"] * jobs)
        node.call("POST", "/messages", {"sender": "alice", "recipient": last_name, "content": "mark"})

        def is_indexed():
            if node.process.poll() is not None:
                node.restart()
            time.sleep(0.5)
            node.process.terminate()
            node.process.wait(TIMEOUT)
            return last_name.encode() in index.read_bytes()

        wait_until("the index to be written", is_indexed)
        return bytearray(index.read_bytes())

    node.call("PUT", "/consumers/jobs", {"recipient": "bob"})
    older = stop_after_indexing(19, "first-mark")
    node.restart()
    mixed = stop_after_indexing(208, "second-mark")
    mixed[RECIPIENTS_PAGE] = older[RECIPIENTS_PAGE]
    index.write_bytes(mixed)
    # Version 0.4.0 wrote the boot ID into the marker of an unsynced file, and trusted the file during that boot.
    Path(f"{index}-incomplete").write_text(Path("/proc/sys/kernel/random/boot_id").read_text())
    node.restart()
    assert len(node.call("POST", "/consumers/jobs/lease?wait=20s", {"max": 1000}).json()["deliveries"]) == 227
