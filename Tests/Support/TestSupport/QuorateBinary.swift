internal import FoundationEssentials
internal import Glibc

/// The binary under test.
package enum QuorateBinary {
    /// What `QUORATE_BINARY` names, else `quorate` beside the running test bundle.
    package static let path: String = {
        if let path = unsafe getenv("QUORATE_BINARY") { return unsafe String(cString: path) }
        let bundle = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? CommandLine.arguments[0]
        return bundle.split(separator: "/", omittingEmptySubsequences: false).dropLast().joined(separator: "/") + "/quorate"
    }()
}
