internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension Conditions {
    /// Present only while the spec has fields that do not affect the running cluster now. They need no action, so it stays
    /// `Ready`.
    func fieldsDeferred() -> Condition? {
        guard self.status.clusterID != nil, self.status.operation?.type != .restore else { return nil }
        let spec = self.builder.spec
        var notes = self.builder.delayNotes
        if let source = spec.bootstrap?.restore, !self.builder.hasRun(source, named: "") {
            notes.append(
                "spec.bootstrap.restore has not run, and runs if the cluster is created again. To restore now: "
                    + "\(self.builder.cluster.howTo(.planRestore)).")
        }
        if spec.bootstrap?.adopt != nil, self.status.adoption == nil {
            notes.append("spec.bootstrap.adopt applies only when a cluster is created.")
        }
        if spec.engine.binaryDirectory != nil, spec.runtime.hosts != nil || spec.runtime.kubernetes != nil {
            notes.append("spec.engine.binaryDirectory applies only to members on the controller's host.")
        }
        let hosts = self.builder.candidateHosts
        // The default label is optional.
        if let label = spec.runtime.hosts?.spreadBy, label != "zone", !hosts.isEmpty,
            hosts.allSatisfy({ $0.labels[label] == nil })
        {
            notes.append("spec.runtime.hosts.spreadBy has no effect: no host has the label \(label).")
        }
        if let tls = spec.tls, tls.client == nil || tls.peer == nil,
            let expiry = self.view.voters.compactMap({ $0.process?.certificates?.ends }).max(),
            // The margin allows for another controller's clock.
            expiry - self.builder.now > tls.certificateLifetime + .seconds(300)
        {
            notes.append("spec.tls.certificateLifetime applies from the next renewal; certificates are valid until \(expiry).")
        }
        return notes.isEmpty ? nil : self.make(.fieldsDeferred, .true, "NotInEffect", notes.joined(separator: " "))
    }
}
