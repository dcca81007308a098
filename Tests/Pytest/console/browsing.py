"""Steps that the tests of the console share."""

MARKUP = "<script>window.injected = true</script><img src=x onerror='window.injected = true'>"
LARGE_NUMBER = 12345678901234567890123


def press(scope, name, role="button"):
    """Uses the keyboard, which must reach every control."""
    scope.get_by_role(role, name=name, exact=True).press("Enter")


def sign_in(page, token):
    page.get_by_label("Token").fill(token)
    page.keyboard.press("Enter")


def previews(page):
    return page.locator("summary code")


def name_of(node):
    return node.flags[node.flags.index("--id") + 1]


def card(page, node):
    return page.get_by_role("article", name=f"Node {name_of(node)}")


def call(node, method, path, **body):
    response = node.request(method, path, json=body)
    assert response.ok, response.text
    return response


def lease(node, consumer):
    return call(node, "POST", f"{consumer}/lease?wait=20s", max=100, **{"for": "1h"}).json()["deliveries"]


def confirm(page, command, verb=None):
    press(page, command)
    press(page.get_by_role("dialog"), verb or command)


def fail(node, consumer, reason, **options):
    leases = [delivery["lease"] for delivery in lease(node, consumer)]
    call(node, "POST", f"{consumer}/nack", leases=leases, reason=reason, **options)
