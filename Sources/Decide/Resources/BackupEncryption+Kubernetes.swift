// The etcd of a Kubernetes cluster has its Secrets, and whoever reads them from a bucket controls that cluster. A spec does not
// say what an etcd holds, so this is decided from what the controller has seen.

extension EtcdClusterSpec {
    /// The field of a bucket that gets backups in plaintext although the spec does not ask for that; nil if there is none.
    package var unencryptedBucket: String? {
        guard let backup = self.backup, backup.encryption?.recipients.isEmpty ?? true, !backup.disabled.contains(.encryption)
        else { return nil }
        return backup.store.isInBucket
            ? "spec.backup.store" : backup.copies.contains(where: \.store.isInBucket) ? "spec.backup.copies" : nil
    }

    /// Why the backups of a cluster with this spec do not begin, without a full stop; nil if they may.
    package func encryptionRefusal(_ status: EtcdClusterStatus) -> String? {
        guard status.awaitsFirstBackup, let field = self.unencryptedBucket else { return nil }
        if status.holdsKubernetesData { return "\(field) \(Self.plaintextRefusal)" }
        // An identity alone is what a clone or a standby of encrypted backups needs to start, so its data was worth encrypting.
        guard self.backup?.encryption != nil else { return nil }
        return "spec.backup.encryption has only an identity, so \(field) would get the data in plaintext: \(Self.remedy)"
    }

    /// To follow the name of the field.
    package static let plaintextRefusal =
        "would send the data of a Kubernetes cluster, with its Secrets, to a bucket in plaintext: \(Self.remedy)"
    private static let remedy =
        "add a public key from age-keygen to spec.backup.encryption.recipients, or accept that with spec.backup.disable: "
        + "[encryption]"
}

extension EtcdClusterStatus {
    /// Whether no backups run yet that ``ClusterDefault/encryption`` would stop.
    package var awaitsFirstBackup: Bool { self.applies(.encryption) && self.backup.lastSnapshot == nil }
}
