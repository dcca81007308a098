import CIndexVFS
import GRDB

/// The SQLite VFS that checksums every page (see `CIndexVFS.h`).
enum IndexVFS {
    private static let registration = cindexvfs_register()

    /// Must precede the opening of a connection.
    static func register() throws { try check(registration) }

    /// Must precede the first statement of a connection.
    static func configure(_ connection: OpaquePointer?) throws { try check(cindexvfs_configure(connection)) }

    private static func check(_ code: Int32) throws {
        guard code == 0 else { throw DatabaseError(resultCode: ResultCode(rawValue: code)) }
    }
}
