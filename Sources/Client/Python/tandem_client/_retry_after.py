"""Reads the header `Retry-After`."""

from __future__ import annotations

import time
from collections.abc import Mapping
from email.utils import mktime_tz, parsedate_tz


def retry_after(headers: Mapping[str, str]) -> float:
    """The seconds to wait. A date is measured against the response's own, because the client's clock may be wrong."""
    text = headers.get("retry-after", "")
    if text.isdecimal():
        return int(text)
    end = _unix_time(text)
    if end is None:
        return 0
    return max(end - (_unix_time(headers.get("date", "")) or time.time()), 0)


def _unix_time(text: str) -> int | None:
    try:
        fields = parsedate_tz(text)
        return mktime_tz(fields) if fields else None
    # Older versions of Python raise IndexError for some invalid dates.
    except (ValueError, OverflowError, IndexError):
        return None
