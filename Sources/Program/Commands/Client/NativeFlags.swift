internal import Client
internal import MemberCore
internal import Platform
internal import Resources

extension ManifestFiles {
    /// Adds an error for each of `spec.options.extraArgs` that the native member's own parser refuses.
    /// - Parameter assumesNew: Whether a spec without `engine.type` counts as that of a new cluster. An existing cluster may
    ///   run etcd, so otherwise such a spec gets warnings.
    func checkingNativeFlags(assumesNew: Bool = false) -> ManifestFiles {
        var read = self
        for document in self.documents {
            guard case .cluster(let cluster)? = document.resource, !cluster.spec.options.extraArgs.isEmpty else { continue }
            let spec = cluster.spec
            var new = cluster
            new.completeAdoptedEngine(from: nil)
            var engine = new.spec.engine
            engine.complete(from: nil)
            guard engine.kind == .native else { continue }
            do throws(MemberConfigurationError) {
                let arguments = ["--etcd-version=\(engine.level)"] + spec.options.extraArgs
                _ = try MemberSettings(arguments: arguments, environment: [:]) { _ in [] }
            } catch {
                let field = "spec.options.extraArgs"
                let messages = error.problems.map {
                    "\(document.file):\(document.lines[field] ?? document.line): \(field): native members refuse \($0) "
                        + "(correct or remove the flag, or set spec.engine.type: Etcd)"
                }
                if assumesNew || spec.engine.type != nil {
                    read.errors += messages
                    read.objects.removeAll { $0.identity == document.identity }
                } else {
                    read.warnings += messages
                }
            }
        }
        return read
    }
}
