/// A minor release of etcd, such as 3.6. Its patch releases share an API and a disk format.
package struct EtcdLevel: Sendable, Hashable, Comparable, CustomStringConvertible {
    package var major: Int
    package var minor: Int

    package init(_ major: Int, _ minor: Int) {
        self.major = major
        self.minor = minor
    }

    /// Reads `3.6`, `3.6.0` or `3.6.14-rc.1`; nil where it is no version.
    package init?(_ version: String) {
        let parts = version.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count >= 2, let major = Int(parts[0]), let minor = Int(parts[1].prefix { $0 != "-" && $0 != "+" }),
            (0...999).contains(major), (0...999).contains(minor)
        else { return nil }
        self.init(major, minor)
    }

    /// The same, but nil if the patch number is malformed too. For flags and stored data.
    package init?(validating text: String) {
        guard let numbers = ReleaseVersion.numbers(in: text), (2...3).contains(numbers.count) else { return nil }
        self.init(numbers[0], numbers[1])
    }

    package var next: EtcdLevel { EtcdLevel(self.major, self.minor + 1) }
    package var previous: EtcdLevel { EtcdLevel(self.major, self.minor - 1) }

    package var description: String { "\(self.major).\(self.minor)" }

    package static func < (left: EtcdLevel, right: EtcdLevel) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }
}
