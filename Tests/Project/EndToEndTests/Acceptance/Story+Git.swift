internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension Story {
    /// Applies a restore from a subdirectory of a repository, changes its target after reading its plan, and then approves it.
    func editRestoreInRepository() async throws {
        let repository = "\(self.workspace.home)/repository"
        try await self.workspace.run(["mkdir", "-p", "repository/restores"])
        try Files.write(#"{"extends": []}"#, to: "\(repository)/renovate.json")
        func apply(_ fields: String, until isDone: (EtcdRestore) -> Bool) async throws -> RestoreResult {
            let manifest = """
                apiVersion: quorate.dev/v1alpha1
                kind: EtcdRestore
                metadata: {name: edited}
                spec: {clusterRef: \(Workspace.cluster), \(fields)}
                """
            try Files.write(manifest, to: "\(repository)/restores/edited.yaml")
            try await self.quorate("apply", "-R", "-f", "repository")
            return try await poll(within: Self.timeout, every: Self.interval, "the restore has processed \(fields)") {
                let restore = try EtcdRestore(json: Array(try await self.quorate("get", "er", "edited", "-o", "json").utf8))
                try #require(restore.status.phase != .failed, "\(restore.status.message)")
                return isDone(restore) ? restore.status.report : nil
            }
        }
        _ = try await apply("target: {latest: true}, approved: false") { $0.isPlan }
        let kept = try await self.clients.nextWrite()
        try await self.waitUntilBackedUp(kept.acknowledgedAt)
        try await self.wait(until: "the controller has seen the write") { $0.status.revision >= kept.revision }
        let target = "target: {revision: \(kept.revision)}"
        _ = try await apply("\(target), approved: false") { $0.status.report?.target == .revision(kept.revision) }
        let report = try await apply("\(target), approved: true") { $0.isOver }
        try #require(report.revision == kept.revision)
        self.clients.ledger.withLock { $0.discard(after: report.revision, through: report.startRevision) }
    }
}
