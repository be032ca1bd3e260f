internal import Glibc
internal import Platform

/// The parts of the file system that a confined `quorate.service` cannot see. Its unit passes them in the environment, because
/// to the service a hidden file looks like a missing one.
package struct HiddenPaths: Sendable, Hashable {
    private static let hiddenVariable = "QUORATE_HIDDEN_PATHS"
    private static let visibleVariable = "QUORATE_VISIBLE_PATHS"

    /// What is hidden from this process.
    package static let current = HiddenPaths(environment: ProcessEnvironment.variable)

    package let hidden: [String]
    /// Exceptions below the hidden directories.
    package let visible: [String]

    package init(hidden: [String], visible: [String]) {
        self.hidden = hidden
        self.visible = visible
    }

    package init(environment: (String) -> String?) {
        func paths(_ name: String) -> [String] { environment(name)?.split(separator: ":").map(String.init) ?? [] }
        self.init(hidden: paths(Self.hiddenVariable), visible: paths(Self.visibleVariable))
    }

    /// Each as `NAME=VALUE`.
    package var environment: [String] {
        [(Self.hiddenVariable, self.hidden), (Self.visibleVariable, self.visible)].map { "\($0)=\($1.joined(separator: ":"))" }
    }

    /// Whether an absolute path is `directory`, or is below it.
    package static func isWithin(_ path: String, _ directory: String) -> Bool {
        "\(path)/".hasPrefix(directory.hasSuffix("/") ? directory : "\(directory)/")
    }

    /// The longest matching entry decides, as it does for mounts.
    package func hides(_ path: String) -> Bool {
        func longest(_ entries: [String]) -> Int { entries.filter { Self.isWithin(path, $0) }.map(\.utf8.count).max() ?? 0 }
        return longest(self.hidden) > longest(self.visible)
    }

    /// Why the service cannot use an absolute path, with the remedy; nil if it is not hidden. Blocks.
    package func problem(with path: String) -> String? {
        guard !self.hidden.isEmpty, Self.aliases(of: path).contains(where: self.hides) else { return nil }
        return "\(path) is hidden from quorate.service. For access to all that its spec files and policy name, run on "
            + "this host: sudo quorate protect --approve"
    }

    /// An absolute path, and what it becomes as each of its symbolic links is followed. The target need not exist. Blocks.
    package static func aliases(of path: String) -> [String] {
        var paths = [absolutePath(path, from: "/")]
        // The kernel follows 40 links at most.
        while paths.count <= 40, let next = paths.last.flatMap(Self.followingFirstLink) { paths.append(next) }
        return paths
    }

    private static func followingFirstLink(in path: String) -> String? {
        let parts = path.split(separator: "/")
        var buffer = [CChar](repeating: 0, count: 4096)
        for index in parts.indices {
            let link = "/" + parts[...index].joined(separator: "/")
            let count = unsafe readlink(link, &buffer, 4096)
            guard count > 0 else { continue }
            let target = String(decoding: buffer[..<count].map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            return absolutePath(([target[...]] + parts[(index + 1)...]).joined(separator: "/"), from: parentDirectory(of: link))
        }
        return nil
    }
}
