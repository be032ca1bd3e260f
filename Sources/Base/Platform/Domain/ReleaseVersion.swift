/// A version of etcd, such as 3.5.21. A suffix after `-` or `+` is ignored.
package struct ReleaseVersion: Sendable, Hashable, CustomStringConvertible {
    /// The major and minor number, which decide compatibility.
    package var level: EtcdLevel
    package var patch: Int

    package init(_ major: Int, _ minor: Int, _ patch: Int) {
        self.level = EtcdLevel(major, minor)
        self.patch = patch
    }

    /// Parses `3.5.1` or `3.6.0-rc.1`.
    package init?(_ text: String) {
        guard let numbers = Self.numbers(in: text), numbers.count == 3 else { return nil }
        self.init(numbers[0], numbers[1], numbers[2])
    }

    package var description: String { "\(self.level).\(self.patch)" }

    /// Whether a member that is killed under load may come back without entries that the others have. etcd 3.5.0 to 3.5.2 can
    /// record an entry as applied before its changes are stored.
    package var mayLoseEntries: Bool { self.level == EtcdLevel(3, 5) && self.patch <= 2 }

    /// Nil unless every component is a number of one to six digits.
    static func numbers(in text: String) -> [Int]? {
        let parts = text.prefix { $0 != "-" && $0 != "+" }.split(separator: ".", omittingEmptySubsequences: false)
        let numbers = parts.compactMap { $0.utf8.count <= 6 ? Int($0) : nil }
        return numbers.count == parts.count ? numbers : nil
    }
}
