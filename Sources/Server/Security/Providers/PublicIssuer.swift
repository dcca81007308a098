import TandemBroker

/// An issuer from which anyone can get a token with an audience of their choice.
struct PublicIssuer {
    /// The claims whose values a stranger can't choose, because they name an account or something that it owns.
    private let ownerClaims: [String]
    /// The condition that an error suggests.
    private let example: String
    /// If anybody can choose which claims make up `sub`, it must contain one of these keys. Otherwise empty.
    private let subjectKeys: [String]

    /// Nil for any other issuer.
    static func named(_ issuer: ExactText) -> PublicIssuer? { all[issuer] }

    private static let all: [ExactText: PublicIssuer] = [
        "https://token.actions.githubusercontent.com": gitHub, "https://gitlab.com": gitLab,
        "https://accounts.google.com": google, "accounts.google.com": google, "https://agent.buildkite.com": buildkite,
        "https://app.terraform.io": terraform, "https://app.eu.terraform.io": terraform,
    ]

    /// Anybody can call a public workflow, and so get its `job_workflow_ref`. A comment in a stranger's repository can
    /// start a workflow there, with the commenter as its `actor`.
    private static let gitHub: PublicIssuer = PublicIssuer(
        ownerClaims: ["sub"] + gitHubOwnerClaims,
        subjectKeys: ["repo"] + gitHubOwnerClaims
    )

    private static let gitHubOwnerClaims: [String] = [
        "repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref", "enterprise",
        "enterprise_id",
    ]

    private static let gitLab: PublicIssuer = PublicIssuer(ownerClaims: [
        "sub", "project_id", "project_path", "namespace_id", "namespace_path", "job_project_id", "job_project_path",
        "job_namespace_id", "job_namespace_path", "ci_config_ref_uri", "user_id", "user_login", "groups_direct",
    ])

    /// Everybody who signs in to an application gets its `azp`.
    private static let google: PublicIssuer = PublicIssuer(ownerClaims: [
        "sub", "email", "hd", "google.compute_engine.project_id",
    ])

    /// By default, `sub` contains the commit, so a grant for it would apply to only one.
    private static let buildkite: PublicIssuer = PublicIssuer(
        ownerClaims: ["pipeline_id", "organization_slug", "organization_id", "cluster_id", "queue_id", "sub"],
        example: "pipeline_id=ID"
    )

    private static let terraform: PublicIssuer = PublicIssuer(ownerClaims: [
        "sub", "terraform_organization_id", "terraform_organization_name", "terraform_project_id",
        "terraform_workspace_id", "terraform_full_workspace",
    ])

    private init(ownerClaims: [String], example: String = "sub=SUBJECT", subjectKeys: [String] = []) {
        self.ownerClaims = ownerClaims
        self.example = example
        self.subjectKeys = subjectKeys
    }

    /// Rejects a grant that would admit strangers, unless it says so with `iss`.
    func requireOwner(in grant: Grant, issuer: String) throws(SecurityError) {
        if let subject = grant.subject { try requireOwner(inSubject: subject) }
        if let claim = grant.claim, claim == "iss" || ownerClaims.contains(claim) { return }
        let cause = grant.claim.map { "a grant for the claim \($0) can admit strangers" } ?? "a grant needs a claim"
        throw SecurityError(
            "anyone can get a token from this provider, so \(cause). Name the owner, as in --grant "
                + "'\(grant.provider):\(example)=SCOPES', with one of these claims: "
                + "\(ownerClaims.joined(separator: ", ")). A second grant does not restrict the first, because a token "
                + "needs to match only one. To admit everybody, use '\(grant.provider):iss=\(issuer)=SCOPES'"
        )
    }

    /// Colons separate the keys and values of a subject.
    private func requireOwner(inSubject subject: String) throws(SecurityError) {
        let parts: [String] = subject.split(separator: ":").dropLast().map { String($0) }
        guard !subjectKeys.isEmpty, !parts.contains(where: { subjectKeys.contains($0) }) else { return }
        throw SecurityError(
            "anyone can customize the claim sub of this provider, so a grant for \(subject) can admit strangers. "
                + "The subject must name the owner, with one of these keys: \(subjectKeys.joined(separator: ", "))"
        )
    }
}
