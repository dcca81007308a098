import CTandemGnuTLS
import Glibc

/// A secret or certificate is unusable. The description never contains key material.
package struct SecurityError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }

    init(gnuTLS code: Int32) {
        let text = String(cString: cgnutls_error_text(code))
        description = text.hasSuffix(".") ? String(text.dropLast()) : text
    }

    init(errno code: Int32) { description = String(cString: strerror(code)) }
}
