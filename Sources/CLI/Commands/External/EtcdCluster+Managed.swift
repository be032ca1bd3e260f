internal import Domain
internal import Resources

extension EtcdCluster {
    /// Refuses a command that needs the controller to run the members.
    func requireManaged(or remedy: String) throws(CommandError) {
        guard self.spec.external != nil else { return }
        throw CommandError(.unsafe, "\(self.metadata.name) is an external cluster: \(remedy)")
    }
}
