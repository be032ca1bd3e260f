internal import Platform

/// Something that a status or an event asks the owner of a cluster to do.
package enum UserAction {
    case pause, resume, retry, snapshot, restart, compact, rotateCA, applyRetention, planRestore, undoRestore
    case restore(from: String)
    case approve(EtcdRestore)
    case planAgain(EtcdRestore)
    case readLogs, readPlan, readBackups, readEndpoints
}

extension EtcdCluster {
    /// Whether its owner may have only kubectl. The `quorate` command needs an administrator's rights on Kubernetes.
    package var isOperatedWithKubectl: Bool { self.spec.runtime.kubernetes != nil }

    /// How the owner does something, for a message: on Kubernetes an imperative that names the field, and otherwise a command.
    /// - Parameters:
    ///   - prefix: Text that only a command needs before it, such as `run: `.
    ///   - suffix: Text that only a command needs after it.
    package func howTo(_ action: UserAction, _ prefix: String = "", _ suffix: String = "") -> String {
        let (command, edit) = self.instructions(for: action)
        return self.isOperatedWithKubectl ? edit : prefix + command + suffix
    }

    /// The same as the start of a sentence.
    package func sentence(for action: UserAction, _ suffix: String) -> String {
        let text = self.howTo(action, "", suffix)
        return self.isOperatedWithKubectl ? text.prefix(1).uppercased() + text.dropFirst() : text
    }

    private func instructions(for action: UserAction) -> (command: String, edit: String) {
        let name = self.metadata.name
        func annotate(_ key: String, _ value: String) -> String { "set the annotation \(key) to \(value)" }
        switch action {
        case .pause: return ("quorate pause \(name)", "set spec.paused: true")
        case .resume: return ("quorate resume \(name)", "set spec.paused: false")
        case .retry: return ("quorate pause \(name), then quorate resume \(name)", "set spec.paused to true, then to false")
        case .snapshot: return ("quorate snapshot \(name)", "create a new EtcdSnapshot with spec.clusterRef: \(name)")
        case .restart: return ("quorate restart \(name)", annotate(RestartRequest.annotation, "a new value"))
        case .compact:
            return (
                "quorate compact \(name) --keep REVISIONS", annotate(MaintenanceRequest.annotation, "\"ID compact REVISIONS\"")
            )
        case .rotateCA:
            let id = self.status.tls?.authorities.last { $0.signsSince != nil }?.id ?? "the ID in status.tls.authorities"
            return ("quorate certificates rotate \(name)", annotate(RequestAnnotation.rotateAuthority, id))
        case .applyRetention:
            let edit = annotate(PendingRemoval.approvalAnnotation, "the IDs in status.backup.pendingRemovals")
            return ("quorate backups \(name) --apply-retention", edit)
        case .planRestore where self.status.standby != nil:
            return (
                "quorate restore \(name) --promote",
                "create an EtcdRestore with spec.clusterRef: \(name) and spec.promote: true, and read its status.report"
            )
        case .planRestore:
            return (
                "quorate restore \(name)", "create an EtcdRestore with spec.clusterRef: \(name), and read its status.report"
            )
        case .undoRestore: return ("quorate restore \(name) --undo", "for the old members' data, give it spec.undo: true")
        case .restore(let source):
            return ("quorate restore \(name) --from \(shellQuoted(source))", "create an EtcdRestore with spec.from: \(source)")
        case .approve(let plan):
            return (plan.approvalCommand, "set spec.approved: true in the EtcdRestore \(plan.metadata.name)")
        case .planAgain(let plan):
            return (plan.planCommand, "create a new EtcdRestore without spec.approved, to get a new plan")
        case .readLogs: return ("quorate logs \(name)", "kubectl -n \(self.metadata.namespace) logs MEMBER")
        case .readPlan: return ("quorate plan \(name)", "see status.blocked")
        case .readBackups: return ("quorate backups \(name)", "see status.backup")
        case .readEndpoints: return ("quorate endpoints \(name)", "use the Service \(name)-client")
        }
    }
}
