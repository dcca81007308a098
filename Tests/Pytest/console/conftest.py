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


@pytest.fixture(scope="session")
def playwright():
    with sync_playwright() as playwright:
        yield playwright


@pytest.fixture(scope="session")
def shared_browser(playwright, tmp_path_factory):
    with launch_chromium(playwright, env={"HOME": str(tmp_path_factory.mktemp("browser"))}) as browser:
        yield browser


@pytest.fixture
def browser(request, playwright, sandbox):
    """A test with a secret gets its own, which trusts that secret's CA."""
    if "secret" not in request.fixturenames:
        return request.getfixturevalue("shared_browser")
    request.getfixturevalue("secret")
    return sandbox.enter_context(launch_chromium(playwright, env={"HOME": str(sandbox.directory)}))


@pytest.fixture
def page(browser, failed_requests):
    """Fails the test on an exception, a policy violation or any other error in the browser's console."""
    errors = []

    def record(message):
        if message.text.startswith("Failed to load resource"):
            failed_requests.append(message.location["url"])
        elif message.type in ("error", "warning"):
            errors.append(message.text)

    with browser.new_context(reduced_motion="reduce") as context:
        page = context.new_page()
        page.set_default_timeout(TIMEOUT * 1000)
        page.on("console", record)
        page.on("pageerror", lambda error: errors.append(error.stack))
        yield page
        assert not page.evaluate("window.injected")
    assert errors == []
