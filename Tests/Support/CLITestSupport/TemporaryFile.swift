internal import Client
internal import Glibc
internal import Platform

/// A file with a name that no other has.
package struct TemporaryFile {
    package let path: String

    package init(_ text: String) throws {
        var name = Array("/tmp/quorate-test-XXXXXX".utf8CString)
        let descriptor = unsafe mkstemp(&name)
        guard descriptor >= 0 else { throw CommandError(.failed, "mkstemp: error \(errno)") }
        Terminal.write(text, to: descriptor)
        close(descriptor)
        self.path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    package func remove() {
        _ = unsafe unlink(self.path)
    }
}
