import ArgumentParser
import FoundationEssentials
import TandemCommandSupport
import TandemSharedAPI

/// Where push consumers may send requests, and how they get there.
struct PushOptions: ParsableArguments {
    @Option(
        """
        Allow queues to push to this origin, such as https://hooks.example.com; repeatable. Use the same list \
        on all nodes. (default: none)
        """
    )
    var pushTo: [PushOrigin] = []

    @Option("A PEM file of CAs that pushes trust in addition to the system's.", valueName: "file")
    var pushCa: String?

    @Option("Push through this HTTP proxy, such as http://user:password@proxy:3128.", valueName: "url")
    var pushProxy: String?

    func validate() throws {
        // The parser's own error would quote the password.
        if let pushProxy, PushProxy(pushProxy) == nil {
            throw ValidationError("--push-proxy must have the form http://HOST:PORT or http://USER:PASSWORD@HOST:PORT.")
        }
        guard let pushCa else { return }
        guard let pem = FileManager.default.contents(atPath: pushCa) else {
            throw ValidationError("--push-ca: cannot read \(pushCa). Check the path and its permissions.")
        }
        guard String(decoding: pem, as: UTF8.self).contains("-----BEGIN CERTIFICATE-----") else {
            throw ValidationError("--push-ca: \(pushCa) has no certificate in PEM format.")
        }
    }

    func apply(to api: inout APIConfiguration) {
        api.pushOrigins = Set(pushTo)
        api.pushAuthoritiesFile = pushCa
        api.pushProxy = pushProxy.flatMap(PushProxy.init)
    }
}
