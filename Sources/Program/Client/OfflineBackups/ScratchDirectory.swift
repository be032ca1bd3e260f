internal import Glibc
package import Platform

/// Creates private directories in `TMPDIR`, under names that no other user can predict.
package enum ScratchDirectory {
    package static var parent: String {
        let given = ProcessEnvironment.variable("TMPDIR") ?? ""
        // Members are found by their paths, which have no double slashes.
        return given.hasPrefix("/") ? absolutePath(given) : "/tmp"
    }

    /// - Returns: The path of a new directory, which the caller removes.
    package static func make(
        prefix: String, for purpose: String, in parent: String = Self.parent
    ) throws(CommandError) -> String {
        var template = Array("\(parent)/\(prefix)XXXXXX".utf8CString)
        guard unsafe mkdtemp(&template) != nil else {
            let reason = unsafe String(cString: strerror(errno))
            throw CommandError(
                .failed, "\(parent): cannot create a directory for \(purpose): \(reason); set TMPDIR to another directory")
        }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
