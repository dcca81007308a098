"""A grant for an issuer that gives everybody a token must name the owner. With a key file, a node contacts nobody."""

import json

import pytest
from harness import TANDEM, Sandbox
from secured import Secret
from test_providers import Key

GITHUB = "https://token.actions.githubusercontent.com"
# All grants in the manual of 0.18.0.
RELEASED_GRANTS = [
    "staff=post:user/{sub} to-prefix:user/ receive:user/{sub}",
    "staff:groups=operators=admin",
    "ci:sub=repo:acme@1234/shop@5678:ref:refs/heads/main=append:ci to:deploys",
    "pods:sub=system:serviceaccount:shop:worker=work:jobs",
]


def provider_flags(sandbox: Sandbox, issuers: dict[str, str], grants: list[str]) -> list[str]:
    keys = sandbox.write("keys.json", json.dumps({"keys": [Key("EdDSA", "key").jwk]}))
    flags = [f"--secret={Secret(sandbox).path}", "--audience=tandem", *(f"--grant={grant}" for grant in grants)]
    for name, issuer in issuers.items():
        flags += [f"--issuer={name}={issuer}", f"--issuer-keys={name}={keys}"]
    return flags


def test_a_node_starts_with_the_grants_of_the_last_manual(sandbox: Sandbox) -> None:
    issuers = {
        "staff": "https://login.example.com/realms/main",
        "ci": GITHUB,
        "pods": "https://kubernetes.default.svc.cluster.local",
    }
    [node] = sandbox.cluster(1, *provider_flags(sandbox, issuers, RELEASED_GRANTS))
    assert node.process.poll() is None


@pytest.mark.parametrize(
    ("issuer", "claim", "advice"),
    [
        (GITHUB, "ref", "repository_owner_id"),
        (GITHUB, "job_workflow_ref", "repository_owner_id"),
        ("https://agent.buildkite.com", "pipeline_slug", "--grant 'ci:pipeline_id=ID=SCOPES'"),
        ("https://app.terraform.io", "terraform_workspace_name", "terraform_workspace_id"),
    ],
)
def test_a_node_refuses_a_claim_that_strangers_choose(sandbox: Sandbox, issuer: str, claim: str, advice: str) -> None:
    flags = provider_flags(sandbox, {"ci": issuer}, [f"ci:{claim}=main=append:ci to:deploys"])
    # Without keys, the node exits whatever the grant is.
    sandbox.write("keys.json", '{"keys": []}')
    place = [f"--listen=127.0.0.1:{sandbox.port()}", f"--data={sandbox.directory}/data"]
    status, errors = sandbox.attempt(TANDEM, "serve", *place, *flags)
    assert status != 0 and f"the claim {claim} can admit strangers" in errors and advice in errors


@pytest.mark.parametrize(
    ("subject", "is_refused"),
    [
        ("job_workflow_ref:acme/tools/.github/workflows/deploy.yml@refs/heads/main", True),
        ("environment:repo", True),
        ("repository_owner:acme:repository_visibility:private", False),
        ("environment:production:repository_owner_id:1234", False),
    ],
)
def test_a_customized_subject_of_github_names_the_owner(sandbox: Sandbox, subject: str, is_refused: bool) -> None:
    flags = provider_flags(sandbox, {"ci": GITHUB}, [f"ci:sub={subject}=append:ci to:deploys"])
    if not is_refused:
        sandbox.cluster(1, *flags)
        return
    place = [f"--listen=127.0.0.1:{sandbox.port()}", f"--data={sandbox.directory}/data"]
    status, errors = sandbox.attempt(TANDEM, "serve", *place, *flags)
    assert status != 0 and f"{subject} can admit strangers" in errors and "repo, repository," in errors
