/// A Helm release. Helm stores each of its revisions in a Secret, or a ConfigMap, named `sh.helm.release.v1.NAME.vNUMBER`.
package struct HelmRelease: Sendable, Hashable {
    package var namespace: String
    package var name: String

    package init(namespace: String, name: String) {
        self.namespace = namespace
        self.name = name
    }
}

extension StorageKey {
    /// For a later record of a release: the key of its first, which a new installation creates too.
    package var firstHelmRecord: StorageKey? {
        self.helmRecord?.number ?? 0 > 1 ? self.helmRecord(numbered: 1) : nil
    }

    /// For a record of a release: the key of the one that an upgrade creates.
    package var nextHelmRecord: StorageKey? { self.helmRecord.flatMap { self.helmRecord(numbered: $0.number &+ 1) } }

    private func helmRecord(numbered number: Int) -> StorageKey? {
        guard let release = self.helmRecord?.release else { return nil }
        var key = self
        key.name = "sh.helm.release.v1.\(release.name).v\(number)"
        return key
    }

    /// The release that the object is a record of, and the number of that revision.
    package var helmRecord: (release: HelmRelease, number: Int)? {
        let prefix = "sh.helm.release.v1."
        guard self.name.hasPrefix(prefix), ["Secret", "ConfigMap"].contains(self.resource.kind) else { return nil }
        let rest = self.name.dropFirst(prefix.count)
        guard let dot = rest.lastIndex(of: "."), rest[dot...].hasPrefix(".v"), let number = Int(rest[dot...].dropFirst(2))
        else {
            return nil
        }
        return (HelmRelease(namespace: self.namespace, name: String(rest[..<dot])), number)
    }
}
