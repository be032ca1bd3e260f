/// A kind of object storage that can hold a backup store. The raw value is the scheme of its URIs, and names its field in
/// `spec.backup.store`.
package enum BucketKind: String, Sendable, Hashable, CaseIterable {
    case s3

    /// What its URIs begin with: `s3://`
    package var uriPrefix: String { "\(self.rawValue)://" }

    /// Nil for a path, and for a URI of anything else. The scheme may be in any letter case.
    package init?(uri: String) {
        guard let kind = Self.allCases.first(where: { uri.prefix($0.uriPrefix.count).lowercased() == $0.uriPrefix }) else {
            return nil
        }
        self = kind
    }

    /// For messages: `s3://`, with `or` between several.
    package static var uriPrefixes: String { Self.allCases.map(\.uriPrefix).joined(separator: " or ") }
}
