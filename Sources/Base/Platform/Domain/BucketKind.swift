/// A kind of object storage that can hold a backup store. The raw value is the scheme of its URIs, and names its field in
/// `spec.backup.store`.
public enum BucketKind: String, Sendable, Hashable, CaseIterable {
    case s3

    /// What its URIs begin with: `s3://`
    public var uriPrefix: String { "\(self.rawValue)://" }

    /// Nil for a path, and for a URI of anything else. The scheme may be in any letter case.
    public init?(uri: String) {
        guard let kind = Self.allCases.first(where: { uri.prefix($0.uriPrefix.count).lowercased() == $0.uriPrefix }) else {
            return nil
        }
        self = kind
    }

    /// For messages: `s3://`, with `or` between several.
    public static var uriPrefixes: String { Self.allCases.map(\.uriPrefix).joined(separator: " or ") }
}
