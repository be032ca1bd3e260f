internal import Backups
internal import Platform
package import Resources
internal import Runtimes

/// A file or directory on the controller's host that a spec names.
package struct SpecHostPath: Sendable, Hashable {
    package let field: String
    /// Absolute.
    package let path: String
    /// True for a directory that the controller writes to.
    package let isWritten: Bool
}

extension EtcdCluster {
    /// The paths that the cluster's data, backups and client credentials have on the controller's host.
    /// - Parameter base: Where relative paths start if nothing was recorded yet.
    package func hostPaths(base: String) -> [SpecHostPath] {
        let paths = ClusterPaths(self, base: base)
        var result: [SpecHostPath] = []
        func add(_ field: String, _ path: String?, isWritten: Bool = false) {
            if let path, path.hasPrefix("/") { result.append(SpecHostPath(field: field, path: path, isWritten: isWritten)) }
        }
        if self.spec.runtime.hosts == nil {
            add("spec.runtime.process.dataDirectory", paths.cluster.dataDirectory, isWritten: true)
        }
        add("spec.engine.binaryDirectory", paths.cluster.engine.binaryDirectory)
        for (name, field) in ExternalSpec.fileFields { add("spec.external.\(name)", paths.external?[keyPath: field]) }
        for path in paths.external?.hostFiles ?? [] { add("spec.external.hostFiles", path) }
        for url in paths.external?.endpoints ?? [] { add("spec.external.endpoints", SocketURL(url)?.path) }
        var stores = [("spec.backup.store", paths.backups)] + paths.copies.map { ($0.field, $0.store) }
        if let source = paths.standbySource { stores.append(("spec.standby.store", source)) }
        for (field, store) in stores {
            switch store {
            case .directory(let path): add("\(field).directory.path", path, isWritten: store != paths.standbySource)
            case .s3(let bucket):
                add("\(field).s3.credentialsFile", bucket.credentialsFile)
                add("\(field).s3.caFile", bucket.caFile)
            }
        }
        if case .file(let path)? = paths.identity { add("spec.backup.encryption.identityFile", path) }
        add("spec.backup.heartbeat.urlFile", self.spec.backup?.heartbeat.flatMap(paths.urlFile))
        add("spec.auth.rootPasswordFile", paths.rootPasswordFile(self.spec.auth))
        return result
    }
}
