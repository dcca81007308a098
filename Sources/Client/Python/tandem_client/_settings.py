"""Finds a cluster's nodes and credentials, by the rules of the `tandem` command."""

from __future__ import annotations

import functools
import ipaddress
import os
import re
import ssl
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from ._health import Health
from ._values import JSON, Duration, seconds

_URL_USAGE = "Use http://HOST:PORT, https://HOST:PORT or HOST:PORT."
_REFRESH_SECONDS = 10.0


@dataclass
class Route:
    """What a client remembers about a queue's name."""

    # The latest settings that the client could read.
    settings: JSON
    read_at: float
    # The queue that had the latest job which this one lacked.
    successor: str | None = None

    @property
    def is_fresh(self) -> bool:
        return 0 <= time.monotonic() - self.read_at < _REFRESH_SECONDS


class Settings:
    # While a test has its own node, these are the settings of that node.
    of_test: Settings | None = None

    def __init__(
        self,
        url: str | Sequence[str] | None,
        token: str | Callable[[], str] | None,
        ca: str | os.PathLike[str] | None,
        timeout: Duration,
    ) -> None:
        self.timeout = seconds(timeout)
        if self.timeout == 0:
            raise ValueError("The timeout must be longer than 0 seconds.")
        self._token = _token_from_environment() if token is None else token
        ca = ca or os.environ.get("TANDEM_CA")
        self.tls = _trust(ca) if ca else None
        default_url = os.environ.get("TANDEM_URL") or "127.0.0.1:12345,127.0.0.1:12346"
        if url is None:
            url = default_url
        self._has_default_url = url in (default_url, default_url.split(","))
        self._test_at_creation = Settings.of_test
        urls = url.split(",") if isinstance(url, str) else list(url)
        # Check all first: a comma in a password splits it, and other errors quote their part.
        if any("@" in each for each in urls):
            raise ValueError(f"A node's URL can't have a user name. {_URL_USAGE}")
        self.nodes = [_node(each.strip(), has_ca=bool(ca), has_token=bool(self._token)) for each in urls]
        if not self.nodes:
            raise ValueError("The list of URLs is empty. Name at least one node.")
        self.health = Health()
        self.routes: dict[str, Route] = {}

    @property
    def can_renew_token(self) -> bool:
        return callable(self._token)

    def effective(self) -> Settings:
        """A client that read the environment before a test began must not send that test's jobs to a real cluster."""
        test = Settings.of_test
        return test if test and self._has_default_url and test is not self._test_at_creation else self

    def authorization(self) -> dict[str, str]:
        token = (self._token() if callable(self._token) else self._token or "").strip()
        if not re.fullmatch("[!-~]*", token):
            raise ValueError("The token has a space or a special character. Pass only the token itself.")
        return {"Authorization": f"Bearer {token}"} if token else {}


def _token_from_environment() -> str | Callable[[], str] | None:
    token, path = os.environ.get("TANDEM_TOKEN"), os.environ.get("TANDEM_TOKEN_FILE")
    if not path:
        return token
    if token:
        raise ValueError("TANDEM_TOKEN and TANDEM_TOKEN_FILE are both set. Unset one of them.")
    # The file is read for each request, so that it can be replaced while a worker runs.
    return lambda: _read(path, "TANDEM_TOKEN_FILE")


def _read(path: str | os.PathLike[str], role: str) -> str:
    try:
        return Path(path).read_text("utf-8-sig")
    except (OSError, UnicodeError) as error:
        raise ValueError(f"Can't read {role} {path}: {error}") from error


def _trust(ca: str | os.PathLike[str]) -> ssl.SSLContext:
    text = "\n".join(line.strip() for line in _read(ca, "the CA file").splitlines() if line.isascii())
    try:
        return _context(text)
    except (ssl.SSLError, ValueError) as error:
        raise ValueError(f"{ca} has no certificate. Use the cluster's CA file, tandem.secret.ca.pem.") from error


@functools.lru_cache(maxsize=32)
def _context(certificates: str) -> ssl.SSLContext:
    """Clients that have the same context share their connections."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=certificates)
    return context


def _node(url: str, has_ca: bool, has_token: bool) -> str:
    has_scheme = "://" in url
    try:
        parts = urlsplit(url if has_scheme else f"//{url}")
        has_port = parts.port is not None
    except ValueError as error:
        raise ValueError(f"{url!r} is not a node's URL. {_URL_USAGE}") from error
    has_only_address = parts.path in ("", "/") and not parts.query and not parts.fragment and " " not in url
    is_complete = parts.scheme in ("http", "https") if has_scheme else has_port
    if not (parts.hostname and has_only_address and is_complete):
        raise ValueError(f"{url!r} is not a node's URL. {_URL_USAGE}")
    uses_tls = parts.scheme == "https" or has_ca or (has_token and not has_scheme)
    if has_token and not uses_tls and not _is_loopback(parts.hostname):
        raise ValueError(f"{url} would send the token unencrypted. Use https://.")
    port = ":80" if uses_tls and parts.scheme == "http" and not has_port else ""
    return f"{'https' if uses_tls else 'http'}://{parts.netloc}{port}"


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
