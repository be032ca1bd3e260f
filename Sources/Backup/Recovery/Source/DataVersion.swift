/// A release of etcd by its first two numbers: what is on disks goes by these alone.
public struct DataVersion: Sendable, Hashable, Comparable, CustomStringConvertible {
    public var major: Int
    public var minor: Int

    public init(_ major: Int, _ minor: Int) {
        self.major = major
        self.minor = minor
    }

    /// Reads such as `3.6`, `3.6.0` and `3.6.14-rc.1`.
    public init?(_ text: String) {
        let numbers = text.prefix { $0 != "-" && $0 != "+" }.split(separator: ".", omittingEmptySubsequences: false)
        guard (2...3).contains(numbers.count),
            numbers.allSatisfy({ (1...6).contains($0.utf8.count) && $0.utf8.allSatisfy { (0x30...0x39).contains($0) } }),
            let major = Int(numbers[0]), let minor = Int(numbers[1])
        else { return nil }
        self.init(major, minor)
    }

    public var description: String { "\(self.major).\(self.minor)" }

    public static func < (left: DataVersion, right: DataVersion) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }

    /// As rows have it, such as `3.6.0`.
    var row: [UInt8] { Array("\(self.major).\(self.minor).0".utf8) }

    /// The first release that keeps its version in the row `storageVersion` of the bucket `meta`.
    static let first36 = DataVersion(3, 6)
}
