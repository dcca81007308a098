import FoundationNetworking
import TandemTesting
import XCTest

@testable import Shop

final class ShopTests: XCTestCase {
    func testAnOrderShipsAlthoughThePrimaryFails() async throws {
        try await withThrowawayCluster(nodes: 3) { cluster in
            let (ports, listening) = AsyncStream<Int>.makeStream()
            let shop = Task {
                defer { listening.finish() }
                try await Shop(client: cluster.client()).run { listening.yield($0) }
            }
            defer { shop.cancel() }
            guard let port = await ports.first(where: { _ in true }) else { return try await shop.value }

            let orders = try XCTUnwrap(URL(string: "http://127.0.0.1:\(port)/orders"))
            var request = URLRequest(url: orders)
            request.httpMethod = "POST"
            request.httpBody = Data(#"{"item":"chair","quantity":50}"#.utf8)
            let (receipt, _) = try await URLSession.shared.data(for: request)
            let id = try XCTUnwrap(JSONDecoder().decode([String: UInt64].self, from: receipt)["id"])

            try await cluster.kill(cluster.primary())

            let (shipment, _) = try await URLSession.shared.data(from: orders.appending(path: "\(id)"))
            XCTAssertEqual(try JSONDecoder().decode([String: String].self, from: shipment)["item"], "chair")
        }
    }
}
