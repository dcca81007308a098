"""A page in headless Chromium."""

import pytest
from harness import TIMEOUT, launch_chromium
from playwright.sync_api import expect, sync_playwright
from secured import Secret

expect.set_options(timeout=TIMEOUT * 1000)


@pytest.fixture
def secret(sandbox):
    secret = Secret(sandbox)
    secret.trust_in_chromium()
    return secret


@pytest.fixture
def failed_requests():
    """The URLs of failed requests. Chromium logs each one, even if the page handles the failure."""
    return []


@pytest.fixture
def page(sandbox, secret, failed_requests):
    """Fails the test on an exception, a policy violation or any other error in the browser's console."""
    errors = []

    def record(message):
        if message.text.startswith("Failed to load resource"):
            failed_requests.append(message.location["url"])
        elif message.type in ("error", "warning"):
            errors.append(message.text)

    with sync_playwright() as playwright, launch_chromium(playwright, env={"HOME": str(sandbox.directory)}) as browser:
        page = browser.new_page(reduced_motion="reduce")
        page.set_default_timeout(TIMEOUT * 1000)
        page.on("console", record)
        page.on("pageerror", lambda error: errors.append(error.stack))
        yield page
        assert not page.evaluate("window.injected")
    assert errors == []
