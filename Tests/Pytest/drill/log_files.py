"""Reads and damages the log of a data directory. Storage.md describes the format; no code is shared with the server."""

import os
import re
from dataclasses import dataclass
from pathlib import Path

SEGMENT_HEADER = 64
RECORD_HEADER = 32
MARK = 56
# The content of each message that the drill sends.
CONTENT = re.compile(rb"<message \d+>")


def contents_in(data):
    return {content.decode() for content in CONTENT.findall(data)}


@dataclass
class Record:
    """A record with messages. It has several if a promotion or a restore has rewritten the log."""

    segment: Path
    contents: set[str]
    first_content_offset: int
    # The offset of the batch, which is what the node wrote with one sync.
    batch_offset: int


def records(directory):
    """The records with messages in all complete batches, oldest first."""
    found = []
    for segment in sorted(directory.glob("log/*.log")):
        try:
            found += records_of(segment, segment.read_bytes())
        except FileNotFoundError:
            # A running node has deleted the segment.
            continue
    return found


def records_of(segment, data):
    complete: list[Record] = []
    batch: list[Record] = []
    offset = batch_offset = SEGMENT_HEADER
    while any(data[offset : offset + RECORD_HEADER]):
        if is_mark(data, offset, batch_offset):
            complete += batch
            batch = []
            offset = batch_offset = offset + MARK
            continue
        payload = offset + RECORD_HEADER
        end = payload + number_at(data, offset)
        if first := CONTENT.search(data, payload, end):
            batch.append(Record(segment, contents_in(data[payload:end]), first.start(), batch_offset))
        offset = end + -end % 8
    return complete


def number_at(data, offset):
    return int.from_bytes(data[offset : offset + 4], "little")


def is_mark(data, offset, batch_offset):
    """A mark ends a batch. It has the offset of that batch, and its own."""
    return number_at(data, offset + 16) == batch_offset and number_at(data, offset + 48) == offset


def readable_contents(directory):
    return {content for record in records(directory) for content in record.contents}


def corrupt(record):
    with record.segment.open("r+b") as file:
        file.seek(record.first_content_offset)
        file.write(b"#")
        file.flush()
        os.fsync(file.fileno())


def cut_before(record):
    """Removes the record's batch, and the rest of the log."""
    os.truncate(record.segment, record.batch_offset)
    for segment in record.segment.parent.glob("*.log"):
        if segment > record.segment:
            segment.unlink()
