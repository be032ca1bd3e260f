internal import Glibc

/// Reads a small file that was named on the command line; `-` is standard input.
package enum InputFile {
    /// No spec is larger than this.
    static let maximumSize = 16 << 20

    package static func read(_ path: String) throws(CommandError) -> [UInt8] {
        let descriptor = path == "-" ? STDIN_FILENO : unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw CommandError(.usage, "\(path): \(Self.lastError())") }
        defer { if descriptor != STDIN_FILENO { close(descriptor) } }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = unsafe buffer.withUnsafeMutableBytes { unsafe Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw CommandError(.usage, "\(path): \(Self.lastError())") }
            if count == 0 { return bytes }
            bytes += buffer[..<count]
            guard bytes.count <= Self.maximumSize else { throw CommandError(.usage, "\(path): larger than a spec can be") }
        }
    }

    private static func lastError() -> String {
        unsafe String(cString: strerror(errno))
    }
}
