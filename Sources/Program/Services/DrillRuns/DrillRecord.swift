package import Client
package import Drills
package import Platform
package import Resources

/// What a controller keeps of a drill: an object for each run, and the result in the one that has the schedule.
package struct DrillRecord: Sendable {
    package let server: ServerAddress
    package let name: String
    /// The drill with the schedule that this run is of.
    package let template: String?
    /// Of the spec that runs. The object may be edited meanwhile.
    var specHash: String?

    /// Creates the object of a run.
    /// - Parameter target: What the controller is to run it on; nil if the caller runs it.
    package static func create(
        _ spec: EtcdDrillSpec, template: String?, target: EtcdDrill.Target?, server: ServerAddress, at now: Timestamp
    ) async throws -> DrillRecord {
        var run = EtcdDrill(metadata: ObjectMeta(name: ""), spec: spec)
        run.spec.schedule = nil
        run.spec.timeZone = nil
        run.spec.suspend = false
        run.requestedTarget = target
        if target == .live { run.requestExpiry = now + OneTimeRequests.timeout }
        let created = try await ControllerClient.with(server) {
            try await $0.create(run, for: template ?? spec.clusterRef, at: now)
        }
        return DrillRecord(server: server, name: created.metadata.name, template: template, specHash: spec.specHash)
    }

    package func begin(at now: Timestamp) async throws {
        try await ControllerClient.with(self.server) { client in
            try await self.update(client) { status in
                status.phase = .running
                status.startedAt = now
                status.message = "It is running."
                status.results = []
                status.violations = []
                status.report = nil
                status.completedAt = nil
            }
        }
    }

    package func end(_ report: DrillReport, page: String?, at now: Timestamp) async {
        await self.end(at: now) { status in
            status.phase = report.isPassed ? .passed : .failed
            status.message = report.sentence
            status.results = report.steps.map(\.result)
            status.violations = report.violations.prefix(10).map { String($0.prefix(1000)) }
            status.report = page
        }
    }

    /// Forgets a drill that was refused; one with a schedule says so.
    package func remove(_ reason: String, at now: Timestamp) async {
        guard self.template == nil else { return await self.fail(reason, at: now) }
        try? await ControllerClient.with(self.server) { try await $0.delete($0.get(EtcdDrill.self, self.name)) }
    }

    /// Ends a drill that could not be held.
    package func fail(_ reason: String, at now: Timestamp) async {
        await self.end(at: now) { ($0.phase, $0.message) = (.failed, reason) }
    }

    private func end(at now: Timestamp, _ change: @escaping @Sendable (inout EtcdDrillStatus) -> Void) async {
        try? await ControllerClient.with(self.server) { client in
            try await self.update(client) { status in
                status.completedAt = now
                change(&status)
            }
        }
    }

    private func update(_ client: ControllerClient, _ change: (inout EtcdDrillStatus) -> Void) async throws {
        for name in [self.name, self.template].compactMap(\.self) {
            while true {
                var drill = try await client.get(EtcdDrill.self, name)
                change(&drill.status)
                drill.status.specHash = self.specHash
                do {
                    _ = try await client.replaceStatus(drill)
                    break
                } catch let error as RefusedRequest where error.code == 409 {
                    // The controller wrote the next scheduled time meanwhile.
                }
            }
        }
    }
}

extension DrillStepReport {
    fileprivate var result: DrillResult {
        var result = DrillResult(
            scenario: self.scenario, isPassed: self.isPassed, unavailable: max(self.withoutWrites, self.withoutReads).rounded,
            recovery: self.recovery?.rounded, lostWrites: self.lostWrites)
        result.summary = self.summary
        return result
    }
}

extension Duration {
    /// To the millisecond.
    fileprivate var rounded: Duration { .milliseconds(self.nanoseconds / 1_000_000) }
}
