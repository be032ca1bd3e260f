internal import Glibc

/// The bytes that the file system of a path, or of the nearest directory above it that exists, has for this user.
package func freeBytes(at path: String) -> Int64? { volumeBytes(at: path)?.free }

/// The same, and the whole size of that file system.
package func volumeBytes(at path: String) -> (free: Int64, total: Int64)? {
    var path = path
    while true {
        var info = statvfs()
        if unsafe statvfs(path, &info) == 0 {
            func bytes(_ blocks: UInt) -> Int64 {
                let (bytes, overflow) = Int64(clamping: blocks).multipliedReportingOverflow(by: Int64(clamping: info.f_frsize))
                return overflow ? .max : bytes
            }
            return (bytes(info.f_bavail), bytes(info.f_blocks))
        }
        guard errno == ENOENT, let slash = path.lastIndex(of: "/"), path != "/" else { return nil }
        path = slash == path.startIndex ? "/" : String(path[..<slash])
    }
}
