import FoundationEssentials

extension [UInt8] {
    /// Decodes base64 or base64url, with or without padding. Foundation decodes only padded base64.
    package init?(anyBase64 text: some Sequence<UInt8>) {
        var standard: [UInt8] = text.map { byte in
            switch byte {
            case UInt8(ascii: "-"): UInt8(ascii: "+")
            case UInt8(ascii: "_"): UInt8(ascii: "/")
            default: byte
            }
        }
        while !standard.count.isMultiple(of: 4) { standard.append(UInt8(ascii: "=")) }
        guard let data = Data(base64Encoded: Data(standard)) else { return nil }
        self.init(data)
    }
}
