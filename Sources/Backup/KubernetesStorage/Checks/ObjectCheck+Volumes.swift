/// Checks that protect the data of PersistentVolumes.
extension ObjectCheck {
    /// An undelete avoids this conflict by writing the policy `Retain`; see ``UndeletePlanner/Step/retainsVolume``.
    static let volumeReclaim = ObjectCheck(
        "volume-reclaim", for: ["PersistentVolume"], isSkippable: false, handlesUnreadable: true
    ) { write in
        write.object.boundClaim.map { [.object($0)] } ?? []
    } _: { write, cluster in
        guard write.kind != .completed, cluster.wouldReclaim(write.object) else { return nil }
        return "that version has no bound claim and lacks the reclaim policy Retain, so Kubernetes would erase its data"
    }

    /// Also covers a volume that is unreadable for another reason than encryption.
    static let encryptedVolume = ObjectCheck("encrypted-volume", for: ["PersistentVolume"], handlesUnreadable: true) {
        write, _ in
        guard write.addsContent, !write.object.isReadable else { return nil }
        return
            "it \(write.object.unreadableCause), so its reclaim policy is unknown, and Kubernetes could erase its data. If the "
            + "policy was Retain and no other volume has its disk, add --skip-check encrypted-volume"
    }

    static let volumeBinding = ObjectCheck("volume-binding", for: ["PersistentVolumeClaim"]) { write in
        write.object.volumeKey.map { [.object($0)] } ?? []
    } _: { write, cluster in
        guard let key = write.object.volumeKey else { return nil }
        let consequence = "Without the claim, a StatefulSet creates an empty volume"
        guard let found = cluster.objects[key] else {
            return "its volume \(key.name) was deleted. \(consequence). If the data survived, undelete \(key.argument)"
        }
        guard case .volume(let volume)? = found.details, volume.claim != nil || volume.claimUID != nil else {
            return nil
        }
        guard volume.refers(to: write.object) else {
            return "its volume \(key.name) now belongs to another claim. \(consequence)"
        }
        // A reservation by name is enough for a new claim. For one that was bound, the volume controller compares only the UID.
        guard volume.claimUID == nil, case .claim(_, wasBound: true)? = write.object.details else { return nil }
        return "its volume \(key.name) is reserved for a new claim of that name, so this one would be Lost. "
            + "Remove the volume's spec.claimRef, and repeat the command"
    }

    /// Deleting one detaches the volume, which may be attached to another node by now.
    static let volumeAttachment = ObjectCheck("volume-attachment", for: ["VolumeAttachment"], handlesUnreadable: true) {
        write, _ in
        write.addsContent ? "its status may be out of date. Kubernetes creates a new one when a pod needs the volume" : nil
    }
}

extension CurrentObjects {
    /// Whether Kubernetes would delete or recycle the data of this version of a PersistentVolume.
    ///
    /// The volume controller does so if the claim is gone, has another UID, or is bound elsewhere. A CSI provisioner goes by
    /// the phase `Released` alone.
    func wouldReclaim(_ object: ObjectSummary) -> Bool {
        guard case .volume(let volume)? = object.details, volume.isDeletedOnRelease else { return false }
        if volume.isReleased { return true }
        guard volume.claimUID != nil else { return false }
        guard let claim = volume.claim.flatMap({ self.objects[$0] }), claim.isReadable else { return true }
        return claim.isTerminating || !volume.refers(to: claim) || claim.volumeKey ?? object.key != object.key
    }
}
