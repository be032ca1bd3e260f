internal import Client
internal import Drills
internal import Platform
internal import Resources
internal import Synchronization

/// Which of a local copy's two clusters a drill acts on.
final class ActiveSite: Sendable {
    let isSecond = Mutex(false)
}

extension ControllerStage: TwoSiteStage {
    private var secondName: String { "\(self.name.prefix(36))-standby" }
    var activeName: String { self.site.isSecond.withLock { $0 } ? self.secondName : self.name }

    package func prepareStandby() async throws {
        guard let directory else { throw DrillError(.refused, "promotion runs only on a local copy") }
        var first = try await self.client.get(EtcdCluster.self, self.name)
        if first.spec.standby == nil {
            var second = EtcdCluster(metadata: ObjectMeta(name: self.secondName), spec: first.spec)
            second.spec.bootstrap = nil
            second.spec.runtime.process.dataDirectory = "\(directory.path)/\(DrillDirectory.standbyData)"
            second.spec.backup?.store.directory = DirectoryStoreSpec(path: "\(directory.path)/standby-backups")
            first.spec.standby = Self.standby(of: second)
            second.spec.standby = Self.standby(of: first)
            try Self.write(first, second, to: directory.spec, self.disk)
        }
        let other = self.activeName == self.name ? self.secondName : self.name
        // A hibernated site would wake if it had not seen the promotion yet.
        try await self.wait(for: .standbyReady, of: other)
        _ = try await self.client.patch(EtcdCluster.self, other, #"{"spec":{"hibernated":false}}"#)
        try await self.wait(for: .ready, of: other)
    }

    package func hibernateAndSwitch() async throws {
        _ = try await self.client.patch(EtcdCluster.self, self.activeName, #"{"spec":{"hibernated":true}}"#)
        try await self.wait(for: .hibernated, of: self.activeName)
        self.site.isSecond.withLock { $0.toggle() }
    }

    private static func standby(of source: EtcdCluster) -> StandbySpec {
        var spec = StandbySpec()
        spec.store = source.spec.backup?.store ?? BackupStoreSpec()
        return spec
    }

    private func wait(for type: ConditionKind, of name: String) async throws {
        let timeout = Self.longestRestore + ((try? await self.cluster())?.status.allowance.transfer ?? .zero)
        let start = self.clock.uptime()
        while true {
            let cluster = try? await self.client.get(EtcdCluster.self, name)
            let condition = cluster?.status.conditions[type]
            if condition?.status == .true, cluster?.status.observedGeneration == cluster?.metadata.generation { return }
            guard self.clock.uptime() - start < timeout else {
                throw DrillError(.failed, "\(name) did not become \(type): \(condition?.message ?? "it has no such condition")")
            }
            try await self.clock.sleep(for: .milliseconds(100))
        }
    }
}
