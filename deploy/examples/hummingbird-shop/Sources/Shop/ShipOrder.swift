import Foundation
import Hummingbird
import TandemClient

struct ShipOrder: TandemJob {
    typealias Output = Shipment

    let item: String
    let quantity: UInt16
}

struct Shipment: ResponseCodable {
    let item: String
    let shippedAt: Date
}

func ship(_ order: ShipOrder, context: TandemWorker.Context) async throws -> Shipment {
    guard order.quantity > 0 else { throw TandemConsumer.Failure("the order is empty", dead: true) }
    context.logger.info("Packing")
    try await Task.sleep(for: .milliseconds(10) * order.quantity)
    return Shipment(item: order.item, shippedAt: .now)
}
