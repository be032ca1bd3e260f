internal import Glibc

/// The working copy that the tests were built from.
package enum Repository {
    /// The absolute path of a file, given relative to the top of the working copy.
    package static func path(_ name: String) -> String {
        #filePath.split(separator: "/").dropLast(4).reduce(into: "") { $0 += "/\($1)" } + "/" + name
    }

    /// The path of a program that `scripts/setup` puts into `.tools/bin`, or else of one on `PATH`. Nil if there is neither.
    package static func tool(_ name: String) -> String? {
        let searchPath = unsafe getenv("PATH").map { unsafe String(cString: $0) } ?? ""
        let candidates = [Self.path(".tools/bin/\(name)")] + searchPath.split(separator: ":").map { "\($0)/\(name)" }
        return candidates.first { (path: String) in unsafe access(path, X_OK) == 0 }
    }
}
