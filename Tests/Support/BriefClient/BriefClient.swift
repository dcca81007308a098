import TandemClient

/// Makes a client and ends at once without closing it, as short programs do.
@main
enum BriefClient {
    static func main() {
        withExtendedLifetime(TandemClient(urls: ["http://127.0.0.1:12345"])) {}
    }
}
