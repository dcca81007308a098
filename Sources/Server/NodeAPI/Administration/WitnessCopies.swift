/// A witness lets a primary commit without its backup, so an operator must choose whether it may.
package enum WitnessCopies {
    package static let choice: String =
        "A cluster with a witness needs the same --min-copies (TANDEM_MIN_COPIES) on every node. With 2, every "
        + "acknowledged message is on both data nodes, and sends, leases and acks fail while either is down. With 1, "
        + "they continue with one copy, so losing the remaining disk loses acknowledged messages."
}
