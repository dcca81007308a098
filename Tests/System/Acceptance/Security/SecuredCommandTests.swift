import ProcessTestSupport
import TandemTesting
import XCTest

final class SecuredCommandTests: SecuredClusterTestCase {
    private let asBob = """
        tandem token new bob --scope send:bob receive:bob --to-any --secret tandem.secret >bob.token
        export TANDEM_CA=tandem.secret.ca.pem TANDEM_TOKEN=$(cat bob.token);
        """

    /// The shell's words that run a command with another wall clock.
    private func clock(offset: String) -> String {
        FakeClock.prefix(offset: offset).map { "'\($0)'" }.joined(separator: " ")
    }

    func testAdministrationWorksWithTheSecret() async throws {
        let cluster = try await start(nodes: 2)
        let table = try shell("tandem status --url ${TANDEM_URL%,*} --secret tandem.secret", says: "primary", "backup")
        XCTAssertFalse(table.contains("http://"), table)
        for (command, output) in [
            ("member list", "b voter https://"), ("member add ${TANDEM_URL#*,}", "b voter"),
            ("retention set --max-age 7d", "7d"), ("bench --clients 2 --duration 500ms --json", #""failed":0"#),
        ] {
            // The command line overrides the environment's token and CA.
            try shell("TANDEM_TOKEN=wrong TANDEM_CA=missing tandem \(command) --secret tandem.secret", says: output)
        }
        try await cluster.kill("a")
        let promote = "tandem promote --url ${TANDEM_URL#*,} --secret tandem.secret"
        try shell("until \(promote); do sleep 0.1; done", says: "Promoted the node at https://")
    }

    func testAUsersTokenWorksOnlyWithinItsScopes() async throws {
        _ = try await start(nodes: 1)
        try shell("\(asBob) tandem send --from bob --to bob hello")
        for options in ["--last 1", "--since 2020-01-01", "--follow --limit 1", "--token-file <(cat bob.token)"] {
            try shell("\(asBob) tandem receive --to bob \(options)", says: "bob: hello")
        }
        for command in ["send --from alice --to bob x", "receive --follow", "status", "bench", "token revoke alice"] {
            try shell("\(asBob) tandem \(command)", status: 1, says: "lacks the scope")
        }
    }

    func testASubscriberRereadsItsTokenFile() async throws {
        _ = try await start(nodes: 1)
        let script = """
            export TANDEM_SECRET=tandem.secret
            tandem token new old --scope receive >token
            exec 3< <(tandem receive --follow --limit 2 --token-file token)
            tandem send --from alice --to bob first
            read -r <&3
            tandem token new new --scope receive >token
            tandem token revoke old
            tandem send --from alice --to bob second
            cat <&3
            """
        try shell(script, says: "bob: second")
    }

    func testErrorsNameTheRemedyAndHideCredentials() async throws {
        _ = try await start(nodes: 1)
        try shell("tandem secret new other >other.token; head -c 300 other >broken")
        let serve = "tandem serve --listen $TANDEM_URL --data unused"
        try shell("\(serve) --secret broken", status: 1, says: "not a valid secret file", "tandem secret new")
        for (options, remedy) in [
            ("", "--token"), ("--ca tandem.secret.ca.pem", "--token"), ("--secret broken", "tandem secret new"),
            ("--ca other.ca.pem", "use the cluster's CA file"), ("--ca missing", "readable PEM file"),
            ("--secret other", "different secret"), ("--token-file other", "only the token"),
            ("--ca tandem.secret.ca.pem --token-file other.token", "tandem token new"),
            ("--token-file $(cat other.token)", "check --token-file"), (#"--secret="$(cat other)""#, "secret file"),
        ] {
            for command in ["status", "send --from a --to b c"] {
                try shell("tandem \(command) \(options)", status: 1, says: remedy)
            }
        }
        try shell("tandem status --token Bearer $(cat other.token)", status: 2, says: "[redacted]")
        try shell("tandem token revoke $(cat other.token)", status: 2, says: "not the token itself")

        let request = "req -x509 -newkey ed25519 -nodes -subj /CN=localhost -days 1 -keyout key -out expired"
        try shell("\(clock(offset: "-10d")) openssl \(request)")
        try shell("\(serve) --secret other --tls-cert expired --tls-key key", status: 1, says: "has expired: renew it")
        let later = clock(offset: "+400d")
        try shell("\(asBob) \(later) tandem receive --to bob", status: 1, says: "has expired", "renew it")
    }

    func testRevokingAllTokensOfAnIssuerMustBeRequestedExplicitly() async throws {
        _ = try await start(nodes: 1)
        let revoke = "TANDEM_ALL=1 TANDEM_ISSUER=shop tandem token revoke --secret tandem.secret"
        for arguments in ["", "--issuer shop", "--issuer shop ''", "--all", "bob --issuer shop --all"] {
            try shell("\(revoke) \(arguments)", status: 2, says: "--all")
        }
        try shell("\(revoke) bob", says: "that tandem issued")
        try shell("\(revoke) --issuer shop --all", says: "shop permanently")
    }

    func testSubscriberKeepsWorkingWhileItsSecretIsRotated() async throws {
        _ = try await start(nodes: 1)
        let script = """
            cp tandem.secret old.secret
            export TANDEM_SECRET=tandem.secret
            exec 3< <(tandem receive --follow --limit 2)
            tandem send --from alice --to bob first
            read -r <&3
            for step in add switch drop; do tandem secret $step tandem.secret; done
            until tandem status &&
                ! tandem status --secret old.secret --ca tandem.secret.ca.pem; do sleep 0.1; done &>/dev/null
            tandem send --from alice --to bob second
            cat <&3
            """
        try shell(script, says: "bob: second")
    }

    /// The cluster's CA is a system CA only inside a private mount namespace.
    func testACAFileReplacesTheSystemCAs() async throws {
        _ = try await start(nodes: 1)
        let unshare = "unshare --map-root-user --mount"
        let mount = "mount --bind store /etc/ssl/certs"
        try shell(
            "tandem secret new other >other.token; mkdir store; cp tandem.secret.ca.pem store/ca-certificates.crt"
        )
        let errors = try shell("\(unshare) \(mount) 2>&1 || echo failed")
        if errors.hasSuffix("failed\n") {
            let reason = try PrivilegedFailure("mount", errors: errors).skipReason()
            throw XCTSkip(reason)
        }
        for (option, status, text) in [
            ("", 0 as Int32, "trusted"), ("--ca other.ca.pem", 1, "use the cluster's CA file"),
        ] {
            let command = "\(mount); tandem receive --to bob \(option); echo trusted"
            try shell("\(asBob) unset TANDEM_CA; \(unshare) sh -ec '\(command)'", status: status, says: text)
        }
    }
}
