internal import Codecs
internal import Platform

/// What identifies an external cluster.
///
/// etcd's cluster ID is not enough: it is a hash of the first peer URLs and a token, so clusters made from one template share
/// it. The UID of `kube-system` and the CAs are a cluster's own, but a restored copy has them too. Together they tell both apart.
package struct ClusterFingerprint: Sendable, Hashable {
    /// Whether two clusters descend from the same original, whatever their cluster IDs.
    package enum Origin: Sendable, Hashable {
        case same, different
        /// They have nothing to compare, or only a common CA, which many clusters may share.
        case unknown
    }

    /// The etcd key of the namespace `kube-system`.
    package static let kubeSystemKey = Array("/registry/namespaces/kube-system".utf8)
    private static let maxAuthorities = 16

    /// etcd's cluster ID, hexadecimal.
    package var clusterID: String
    /// Nil if the cluster does not store Kubernetes objects, is empty, or has encrypted namespaces.
    package var kubeSystemUID: String?
    /// The SHA-256 of each of etcd's CA certificates, in Base64.
    package var authorities: [String]

    /// - Parameters:
    ///   - kubeSystem: The value of ``kubeSystemKey``.
    ///   - authorities: The CA certificates that etcd's clients trust, as PEM.
    package init(clusterID: String, kubeSystem: [UInt8]? = nil, authorities: String? = nil) {
        self.clusterID = clusterID
        self.kubeSystemUID = kubeSystem.flatMap(Self.uid)
        let parts = (authorities ?? "").utf8.split(separator: UInt8(ascii: "-"))
        let certificates = zip(parts, parts.dropFirst()).filter { $0.0.elementsEqual("BEGIN CERTIFICATE".utf8) }
        self.authorities = certificates.prefix(Self.maxAuthorities).compactMap { _, body in
            Base64.decode(body.filter { $0 > UInt8(ascii: " ") }).map { Base64.encode(SHA256.hash($0)) }
        }
    }

    /// The UID decides where both have one, so a CA rotation does not matter to a Kubernetes cluster.
    package func origin(comparedWith other: ClusterFingerprint) -> Origin {
        if let own = self.kubeSystemUID, let theirs = other.kubeSystemUID { return own == theirs ? .same : .different }
        if self.authorities.isEmpty || other.authorities.isEmpty { return .unknown }
        return self.authorities.contains(where: other.authorities.contains) ? .unknown : .different
    }

    /// Whether nothing shows that these are two clusters.
    package func matches(_ other: ClusterFingerprint) -> Bool {
        self.clusterID == other.clusterID && self.origin(comparedWith: other) != .different
    }

    /// For a controller that has joined already: if its CA file has changed since, that is a rotation.
    var ignoringAuthorities: ClusterFingerprint {
        var fingerprint = self
        fingerprint.authorities = []
        return fingerprint
    }

    /// Adds a later observation of the same cluster. Earlier CAs stay, because hosts get a new one at different times.
    mutating func merge(_ seen: ClusterFingerprint) {
        self.kubeSystemUID = seen.kubeSystemUID ?? self.kubeSystemUID
        let earlier = self.authorities.filter { !seen.authorities.contains($0) }
        self.authorities = Array((seen.authorities + earlier).prefix(Self.maxAuthorities))
    }

    /// The first UUID in a stored object. kube-apiserver encodes `metadata.uid` before labels and annotations.
    private static func uid(in value: [UInt8]) -> String? {
        guard !value.starts(with: "k8s:enc:".utf8), value.count >= 36 else { return nil }
        let start = (0...min(value.count - 36, 1024)).first { start in
            (0..<36).allSatisfy { offset in
                let character = Character(Unicode.Scalar(value[start + offset]))
                return [8, 13, 18, 23].contains(offset) ? character == "-" : character.isHexDigit
            }
        }
        return start.map { String(decoding: value[$0..<$0 + 36], as: UTF8.self) }
    }
}

extension ClusterFingerprint: CustomStringConvertible {
    package var description: String { self.clusterID + (self.kubeSystemUID.map { " (kube-system UID \($0))" } ?? "") }

    init?(_ node: Node) {
        guard let id = node["clusterID"]?.string, UInt64(id, radix: 16) != nil else { return nil }
        self.init(clusterID: id)
        self.kubeSystemUID = node["kubeSystemUID"]?.string
        self.authorities = node["authorities"]?.sequence?.compactMap(\.string) ?? []
    }

    var node: Node {
        var fields: Mapping = ["clusterID": .string(self.clusterID)]
        fields["kubeSystemUID"] = self.kubeSystemUID.map { .string($0) }
        fields["authorities"] = .sequence(self.authorities.map { .string($0) })
        return .mapping(fields)
    }
}
