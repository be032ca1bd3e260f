internal import FoundationEssentials
internal import Glibc

/// A directory that goes when its last user goes.
package final class TemporaryDirectory: Sendable {
    package let path: String

    /// In memory, where there is room. No test cuts the power, and on a busy disk a sync can take longer than servers wait.
    package init() throws {
        let usual = unsafe getenv("TMPDIR").map { unsafe String(cString: $0) } ?? "/tmp"
        let parent = Self.hasRoom(Self.memory) ? Self.memory : usual
        var template = Array("\(parent)/quorate-test-XXXXXX".utf8CString)
        guard unsafe mkdtemp(&template) != nil else { throw TestSupportError("mkdtemp in \(parent) failed") }
        self.path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.path)
    }

    private static let memory = "/dev/shm"

    /// Whether 8 GiB are free there: servers of several tests preallocate their logs.
    private static func hasRoom(_ path: String) -> Bool {
        var status = statvfs()
        guard unsafe access(path, W_OK) == 0, unsafe statvfs(path, &status) == 0 else { return false }
        return UInt64(status.f_bavail) * UInt64(status.f_frsize) >= 8 << 30
    }

    /// A file's text, or nothing when there is no such file.
    package func read(_ name: String) -> String {
        Self.readText("\(self.path)/\(name)")
    }

    /// A file's text, or nothing when there is no such file.
    package static func readText(_ path: String) -> String {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return "" }
        defer { close(file) }
        var text: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 65536)
        while true {
            let count = unsafe Glibc.read(file, &part, part.count)
            guard count > 0 else { return String(decoding: text, as: UTF8.self) }
            text += part[..<count]
        }
    }
}
