"""Bodies as Jackson writes them by default, with null for each property that is not set."""

import yaml
from harness import ROOT

SCHEMAS = yaml.safe_load((ROOT / "openapi.yaml").read_text())["components"]["schemas"]


def body(schema, **fields):
    return dict.fromkeys(SCHEMAS[schema]["properties"]) | fields


def test_null_counts_as_absent(node):
    def post(action, schema, **fields):
        return node.call("POST", f"/consumers/jobs/{action}", body(schema, **fields))

    def lease():
        return [job["lease"] for job in post("lease?wait=20s", "LeaseRequest").json()["deliveries"]]

    draft = body("Draft", sender="alice", recipient="jobs", content="hello")
    skipped, job = node.call("POST", "/messages", [draft, draft | {"id": None}]).json()
    node.call("PUT", "/consumers/jobs", body("ConsumerSettings", recipient="jobs", after=skipped["id"], attempts=1))
    leases = lease()
    post("extend", "ExtendRequest", leases=leases)
    post("release", "ReleaseRequest", leases=leases)
    post("nack", "NackRequest", leases=lease())
    for name in ("ids", "group", "reason"):
        discard_all = {name: None, "discard": True}
        assert node.request("POST", "/consumers/jobs/redrive", json=discard_all).json()["field"] == name
    assert node.request("POST", "/revocations", json={"issuer": "shop", "subject": None}).json()["field"] == "subject"
    assert post("redrive", "RedriveRequest").json()["count"] == 1
    lease()
    assert post("cancel", "CancelRequest", ids=[job["id"]]).json()["count"] == 1
    post("redrive", "RedriveRequest")
    assert post("ack", "AckRequest", leases=lease()).status_code == 204
    assert node.get(f"/consumers/jobs/messages/{job['id']}").json()["state"] == "done"

    node.call("PUT", "/recurring/tick", body("RecurringSettings", every="1d", message=draft))
    node.call("PUT", "/hooks/in", body("HookSettings", recipient="jobs", provider="github", secrets=["secret"]))
    node.call("PUT", "/retention/rules/old", body("RetentionRuleSettings", recipient="old", maxAge="1d"))
    node.call("POST", "/members", body("MemberUpdate", id="a"))
    node.call("POST", "/leader", body("Transfer", to="a"))
    removal = {"method": "DELETE", "path": "/consumers/jobs", "body": None}
    node.call("POST", "/preview", body("PreviewRequest", changes=[body("ListedChange", **removal)]))
