extension UInt64 {
    /// 16 hexadecimal digits. As a JSON number, many readers would lose some of the 64 bits.
    package var hexadecimal: String {
        let digits = String(self, radix: 16)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }
}
