"""Decides which redirects to follow.

A server that has moved keeps the request's path. A login page does not, and must get neither the token nor the message.
"""

from __future__ import annotations

from urllib.parse import SplitResult, unquote, urlsplit

# A proxy may put a name's raw bytes into `Location`. aiohttp reads them as UTF-8, and http.client as Latin-1.
_HEADER_ENCODINGS = ("utf-8", "latin-1")


def parse_target(url: str) -> SplitResult:
    """The URL without its user, query and fragment, which may have secrets. It is empty if the URL is invalid."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return urlsplit("")
    return parts._replace(netloc=parts.netloc.rpartition("@")[2], query="", fragment="")


def is_move(status: int, target: SplitResult, method: str, node: str, path: str) -> bool:
    """Whether a 3xx shows that the server has moved, or that another node is the primary."""
    # Proxies send 301 or 302 for the step from HTTP to HTTPS.
    is_step = status in (301, 302) and method == "GET" and target.hostname == urlsplit(node).hostname
    own_path = path.partition("?")[0]
    keeps_path = any(unquote(target.path, each).endswith(unquote(own_path, each)) for each in _HEADER_ENCODINGS)
    return (status in (307, 308) or is_step) and keeps_path and origin(target, node) is not None


def origin(target: SplitResult, node: str) -> str | None:
    """Where to repeat a request to `node`. A redirect never leaves TLS, which would expose the token."""
    if not target.netloc or target.scheme not in ("http", "https"):
        return None
    return f"{'https' if node.startswith('https:') else target.scheme}://{target.netloc}"
