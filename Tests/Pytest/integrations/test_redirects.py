"""The libraries and the command behind the redirects of nginx and Traefik."""

import json
import socket
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
import requests
from callers import CLIENTS, INTERCEPTED, OK, REJECTED, UNAVAILABLE, call
from harness import TIMEOUT, Node, find_primary, launch_chromium, wait_until
from playwright.sync_api import sync_playwright
from secured import Secret
from test_proxies import issue_certificate

TLS = "ssl_certificate fullchain.pem; ssl_certificate_key privkey.pem;"
# Some clients repeat a refused call until its time is up. The first attempt must end by then, even on a busy machine.
CALL_SECONDS = 4


@dataclass
class Site:
    """The addresses of a proxy, and a secured node behind it. The node accepts only requests that have the token."""

    plain: str
    secure: str
    login: str
    node: Node
    secret: Secret
    cas: str


@pytest.fixture
def site(sandbox):
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    cas = str(sandbox.write("cas.pem", issue_certificate(sandbox).read_text() + Path(secret.ca).read_text()))
    plain, secure, login = (f"127.0.0.1:{sandbox.port()}" for _ in range(3))
    return Site(plain, secure, login, node, secret, cas)


def wait_for_listener(address):
    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(address.split(":")[1]))) == 0

    wait_until(address, is_listening)


def start_nginx(sandbox, site, plain="return 404;", secure="return 404;"):
    """It also plays the login host, and logs the requests of that host and of the plain port."""
    sandbox.nginx(f"""
        log_format token '$request $http_authorization';
        server {{ listen {site.login} ssl; {TLS} access_log login.log token; return 200 'Sign in'; }}
        server {{ listen {site.plain}; access_log plain.log token; location / {{ {plain} }} }}
        server {{ listen {site.secure} ssl; {TLS} location / {{ {secure} }} }}
    """)
    for address in (site.login, site.plain, site.secure):
        wait_for_listener(address)


def start_traefik(sandbox, site, middlewares, status):
    """Redirects HTTP to HTTPS, and waits until the routes respond with `status`."""
    router = {"rule": "PathPrefix(`/`)", "service": "tandem", "tls": {}, "middlewares": list(middlewares)}
    balancer = {"servers": [{"url": site.node.url}], "serversTransport": "cluster"}
    routes = {
        "routers": {"tandem": router},
        "services": {"tandem": {"loadBalancer": balancer}},
        "serversTransports": {"cluster": {"rootCAs": [site.secret.ca]}},
    }
    routes |= {"middlewares": middlewares} if middlewares else {}
    store = {"defaultCertificate": {"certFile": "fullchain.pem", "keyFile": "privkey.pem"}}
    sandbox.write("routes.yaml", json.dumps({"http": routes, "tls": {"stores": {"default": store}}}))
    sandbox.start(
        "traefik",
        "--global.checkNewVersion=false",
        "--global.sendAnonymousUsage=false",
        "--providers.file.filename=routes.yaml",
        f"--entryPoints.web.address={site.plain}",
        "--entryPoints.web.http.redirections.entryPoint.to=websecure",
        f"--entryPoints.websecure.address={site.secure}",
    )

    def has_routes():
        options = {"verify": site.cas, "allow_redirects": False, "timeout": TIMEOUT}
        try:
            step = requests.get(f"http://{site.plain}/readyz", **options)
            return step.status_code == 301 and requests.get(step.headers["Location"], **options).status_code == status
        except requests.ConnectionError:
            return False

    wait_until("the routes of Traefik", has_routes)


def results(sandbox, site, operation, url, **options):
    options |= {"cas": site.cas, "TANDEM_TOKEN": site.secret.admin}
    return {client: call(sandbox, client, operation, url, **options) for client in CLIENTS}


def kinds(results):
    return {client: result.kind for client, result in results.items()}


def log(sandbox, name):
    return (sandbox.directory / f"{name}.log").read_text()


def assert_every_client_sends_and_reads(sandbox, site, url):
    assert kinds(results(sandbox, site, "send", url)) == OK
    assert len(site.node.contents("bob")) == len(CLIENTS)
    assert kinds(results(sandbox, site, "read", url)) == OK


def assert_every_client_reports_the_login(sandbox, site):
    for operation in ("send", "read"):
        failures = results(sandbox, site, operation, f"https://{site.secure}", timeout=CALL_SECONDS)
        assert log(sandbox, "login") == ""
        assert kinds(failures) == INTERCEPTED
        for _, text in failures.values():
            assert f"https://{site.login}/" in text and "wants a login" in text and "rd=" not in text


@pytest.mark.parametrize("status", [302, 307])
def test_login_redirect_of_nginx(sandbox, site, status):
    start_nginx(sandbox, site, secure=f"return {status} https://{site.login}/?rd=https://$http_host$request_uri;")
    assert_every_client_reports_the_login(sandbox, site)


def test_login_redirect_of_traefik(sandbox, site):
    """Traefik asks a single sign-on service about each request, and relays its redirect."""
    service = replace(site, plain=f"127.0.0.1:{sandbox.port()}", secure=f"127.0.0.1:{sandbox.port()}")
    start_nginx(sandbox, service, plain=f"return 307 https://{site.login}/?rd=$http_x_forwarded_uri;")
    start_traefik(sandbox, site, {"sso": {"forwardAuth": {"address": f"http://{service.plain}"}}}, 307)
    assert_every_client_reports_the_login(sandbox, site)


@pytest.mark.parametrize(("status", "expected"), [(401, REJECTED), (429, UNAVAILABLE)])
def test_location_in_an_error_of_nginx(sandbox, site, status, expected):
    location = f"add_header Location https://{site.login}/?rd=$request_uri always;"
    start_nginx(sandbox, site, secure=f"{location} add_header Retry-After 3600 always; return {status};")
    failures = results(sandbox, site, "send", f"https://{site.secure}", timeout=CALL_SECONDS)
    assert log(sandbox, "login") == ""
    assert kinds(failures) == expected


def test_step_to_https_of_traefik(sandbox, site):
    start_traefik(sandbox, site, {}, 200)
    assert_every_client_sends_and_reads(sandbox, site, f"http://{site.plain}")


@pytest.mark.parametrize("read_status", [301, 308])
def test_step_to_https_of_nginx(sandbox, site, read_status):
    target = f"https://{site.secure}$request_uri"
    step = f"if ($request_method = GET) {{ return {read_status} {target}; }} return 308 {target};"
    start_nginx(sandbox, site, plain=step, secure=f"proxy_pass {site.node.url};")
    assert_every_client_sends_and_reads(sandbox, site, f"http://{site.plain}")


def test_move_to_another_host_keeps_the_token(sandbox, site):
    start_nginx(sandbox, site, plain=f"return 308 {site.node.url}$request_uri;")
    assert_every_client_sends_and_reads(sandbox, site, f"http://{site.plain.replace('127.0.0.1', 'localhost')}")


def test_token_never_leaves_https(sandbox, site):
    start_nginx(sandbox, site, secure=f"return 307 http://{site.plain}$request_uri;")
    failures = results(sandbox, site, "read", f"https://{site.secure}", timeout=CALL_SECONDS)
    assert kinds(failures) == UNAVAILABLE | {"python": "Rejected"}
    assert "Bearer" not in log(sandbox, "plain")


def test_python_upgrades_a_plain_target(sandbox, site):
    start_nginx(sandbox, site, secure=f"return 307 http://{site.node.address}$request_uri;")
    result = call(sandbox, "python", "send", f"https://{site.secure}", cas=site.cas, TANDEM_TOKEN=site.secret.admin)
    assert result.kind == "ok", result.text


def test_page_passes_a_redirect_that_it_cannot_see(sandbox, origin):
    nodes = sandbox.cluster(3, "--cors-origin", origin, "--not-primary", "redirect")
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    sandbox.example("worker.mjs")
    script = """async (url) => {
        const { Tandem } = await import("/node_modules/tandem-client/src/index.js");
        await new Tandem({ url }).send("alice", "bob", "hello");
    }"""
    with sync_playwright() as playwright:
        page = launch_chromium(playwright).new_page()
        page.goto(origin)
        with page.expect_request(f"{primary.url}/messages") as request:
            page.evaluate(script, [backup.url, primary.url])
        assert "tandem" not in request.value.headers["user-agent"]
    assert primary.contents("bob") == ["hello"]
