internal import Glibc

/// The etcd releases that tests run against.
package enum EtcdVersion: String, Sendable, CaseIterable, CustomStringConvertible {
    case v34 = "3.4"
    case v35 = "3.5"
    /// An early 3.5, for tests about its defects and about the data that it wrote.
    case v351 = "3.5.1"
    /// Their tests run only where they are in `.tools`, or `QUORATE_ETCD_36` and `QUORATE_ETCD_37` name them.
    case v36 = "3.6"
    case v37 = "3.7"
    /// Quorate protects such clusters but does not run them. Its tests need `QUORATE_ETCD_38`.
    case v38 = "3.8"

    package var description: String { self.rawValue }

    /// Whether a test that needs this release is to run: it is here, or it must be (`CI` is set), and then its lack fails.
    package var isEnabled: Bool {
        unsafe EtcdBinary.found[self] != nil || getenv("CI") != nil && ![.v36, .v37, .v38].contains(self)
    }

    /// Whether this is the 3.5.16 of Debian 13, which `scripts/setup` falls back to, or another 3.5 before 3.5.30. It lacks
    /// permission checks that native members have, and does not keep client URLs in its database.
    package var isOutdated: Bool { EtcdBinary.found[self]?.predates35(patch: 30) ?? false }

    /// The releases that tests of any subject run against.
    package static let enabled = [Self.v34, .v35].filter(\.isEnabled)

    /// The maintained releases that native members are compared with.
    package static let maintained = [Self.v35, .v36, .v37].filter(\.isEnabled)

    /// The versions for a test that is slow: the newest, or all in a long run.
    package static let matrix = isLongRun ? Self.enabled : Array(Self.enabled.suffix(1))
}

/// Where an etcd release's programs are.
package struct EtcdBinary: Sendable, Hashable {
    package let version: EtcdVersion
    package let directory: String
    /// With the patch number: `3.5.30`.
    package var release = ""

    package var etcd: String { "\(self.directory)/etcd" }
    package var etcdctl: String { "\(self.directory)/etcdctl" }
    /// Comes with 3.5 and later.
    package var etcdutl: String { "\(self.directory)/etcdutl" }

    /// Whether this is 3.5 before a patch release, and so lacks a change that native members have.
    package func predates35(patch: Int) -> Bool {
        self.version == .v35 && self.release.split(separator: ".").last.flatMap { Int($0) } ?? 0 < patch
    }

    /// Looks in the directory that a variable such as `QUORATE_ETCD_35` names, else in the usual place.
    package static func find(_ version: EtcdVersion) throws -> EtcdBinary {
        guard let binary = Self.found[version] else {
            throw TestSupportError(
                "etcd \(version) is not in \(Self.directory(of: version)); set \(Self.variable(of: version))")
        }
        return binary
    }

    static let found: [EtcdVersion: EtcdBinary] = {
        var found: [EtcdVersion: EtcdBinary] = [:]
        for version in EtcdVersion.allCases {
            var binary = EtcdBinary(version: version, directory: Self.directory(of: version))
            guard let output = try? Command.runAndWait(binary.etcd, ["--version"]),
                output.text.contains("etcd Version: \(version.rawValue)\(version == .v351 ? "\n" : ".")")
            else { continue }
            binary.release = String(output.text.prefix { $0 != "\n" }.split(separator: " ").last ?? "")
            found[version] = binary
        }
        return found
    }()

    private static func variable(of version: EtcdVersion) -> String {
        "QUORATE_ETCD_\(version.rawValue.filter { $0 != "." })"
    }

    private static func directory(of version: EtcdVersion) -> String {
        if let value = unsafe getenv(Self.variable(of: version)) { return unsafe String(cString: value) }
        return "\(Self.repository)/.tools/etcd-\(version)"
    }

    /// The directory of Package.swift.
    private static let repository: String = {
        var parts = #filePath.split(separator: "/", omittingEmptySubsequences: false)
        parts.removeLast(4)
        return parts.joined(separator: "/")
    }()
}

/// A test's surroundings are not as they must be.
package struct TestSupportError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}
