internal import Platform

/// What a preview says about writes that pass the checks.
extension CurrentObjects {
    private static let maxListedConflicts = 10

    /// What could not be checked about these versions.
    package func uncheckedRisks(of objects: [ObjectSummary]) -> [String] {
        Set(objects.flatMap(self.uncheckedRisks(ofWriting:))).sorted()
    }

    /// What may go wrong in an undelete, and what it does not undo.
    package func warnings(onUndeleting steps: [UndeletePlanner.Step]) -> [String] {
        let writes = steps.filter { $0.expectedRevision != nil }
        let objects = writes.map(\.object)
        let conflicts = writes.flatMap(\.skippedConflicts)
        var warnings = Array(conflicts.prefix(Self.maxListedConflicts))
        if conflicts.count > warnings.count { warnings.append("Skipped checks found \(conflicts.count) conflicts in all.") }
        warnings += self.uncheckedRisks(of: objects) + self.volumeWarnings(writes)
        let harmless = ["kubernetes.io/pvc-protection", "kubernetes.io/pv-protection", "batch.kubernetes.io/job-tracking"]
        let finalizers = Set(objects.flatMap { $0.metadata?.finalizers ?? [] }).subtracting(harmless).sorted()
        if !finalizers.isEmpty {
            warnings.append(
                "What finalizers destroyed outside the cluster does not come back: \(finalizers.joined(separator: ", ")).")
        }
        for release in objects.filter({ $0.details == .uninstalledRelease }).compactMap({ $0.key.helmRecord?.release }) {
            warnings.append(
                "The Helm release \(release.name) comes back as uninstalling, and Helm cannot upgrade it. To avoid that, use "
                    + "`quorate objects undo --release \(shellQuoted(release.name)) -n \(shellQuoted(release.namespace))` instead."
            )
        }
        let jobs = objects.filter(\.isUnfinishedJob).map(\.key.name)
        if !jobs.isEmpty { warnings.append("These Jobs had not finished, and run again: \(jobs.joined(separator: ", ")).") }
        return warnings
    }

    /// What an undelete leaves to the user among the objects that exist.
    package func advice(onUndeleting scope: [ObjectSummary], roots: [StorageKey], at revision: Int64) -> [String] {
        var advice: [String] = []
        for object in scope where roots.contains(object.key) && self.objects[object.key] != nil && !self.contains(object) {
            guard !object.key.isContainer, !self.equivalents.contains(object.key) else { continue }
            advice.append("To replace the new \(object.key.argument), delete it, and undelete with --to-revision \(revision).")
        }
        let orphans = scope.filter { !$0.owners.isEmpty && self.contains($0) && self.objects[$0.key]?.owners.isEmpty == true }
        if let first = orphans.first {
            advice.append(
                "Orphaned objects, such as \(first.key.argument), get their owner back only if its controller adopts them.")
        }
        return advice
    }

    private func uncheckedRisks(ofWriting object: ObjectSummary) -> [String] {
        let key = object.key
        var risks: [String] = []
        if let format = object.formats.first, self.usage(of: format, beside: key) == .unknown {
            if let name = object.encryptionKey {
                risks.append(
                    "Check that kube-apiserver still has the key \(name), or it cannot list \(key.resource) afterwards.")
            } else if key.resource.kind == "Secret", format == .plaintext, !self.encryptsWrites {
                risks.append("Check that kube-apiserver still reads plaintext Secrets, or it cannot list secrets afterwards.")
            }
        }
        if object.encryptionKey != nil, object.hasCheckedContent {
            risks.append(
                "The \(key.resource) are encrypted, so they were not checked for a deletionTimestamp or for conflicts.")
        }
        for backend in object.backends where backend.isForCustomResources && !self.mayRespond(backend.service) {
            risks.append("\(key.argument) rejects writes of its custom resources until \(backend.service.argument) is ready.")
        }
        if key.resource == .services,
            !object.isReadable || self.objects[key].map({ Set($0.allocations).isSuperset(of: object.allocations) }) != true
        {
            risks.append("A new Service can take a restored one's address or node port until kube-apiserver's next repair.")
        }
        if object.details == .webhookWithURL {
            risks.append("Check that the URLs of \(key.argument) respond, or the requests that it matches are rejected.")
        }
        if key.resource.kind?.hasSuffix("AdmissionPolicyBinding") == true {
            risks.append("Check that the parameters of \(key.argument) exist, or the requests that it matches may be rejected.")
        }
        return risks
    }

    private func volumeWarnings(_ writes: [UndeletePlanner.Step]) -> [String] {
        let written = Set(writes.map(\.object.key))
        var warnings: [String] = []
        for step in writes {
            let object = self.objects[step.object.key] ?? step.object
            if step.retainsVolume, object.isDeletedOnRelease {
                warnings.append(
                    "The reclaim policy of the volume \(object.key.name) is set to Retain, so that Kubernetes cannot erase it. "
                        + "If it was reclaimed already, its data is gone.")
            }
            if let claim = object.boundClaim, self.objects[claim] == nil, !written.contains(claim) {
                warnings.append("The volume \(object.key.name) stays Released until you undelete \(claim.argument).")
            }
            guard self.objects[object.key] == nil, let volume = object.volumeKey.flatMap({ self.objects[$0] }),
                !written.contains(volume.key), volume.isDeletedOnRelease || volume.isTerminating
            else { continue }
            warnings.append(
                "The volume \(volume.key.name) of \(object.key.argument) is being deleted, so its data may be gone.")
        }
        return warnings
    }
}
