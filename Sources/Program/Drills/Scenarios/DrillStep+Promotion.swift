internal import Platform
internal import Resources

/// A stage with two sites. ``DrillStage/cluster()`` is that of the active one.
package protocol TwoSiteStage: DrillStage {
    /// Makes the other site a standby of the active one, and returns once it is ready.
    func prepareStandby() async throws
    /// Hibernates the active site, and then makes the other one active, so that a restore promotes it.
    func hibernateAndSwitch() async throws
}

extension DrillStep {
    /// Switches over and back. Each recovery lasts from the start of the hibernation until all new members are ready.
    func switchSites() async throws -> Course {
        guard let stage = self.stage as? any TwoSiteStage else { throw DrillError(.refused, "this drill has no second site") }
        let summary = "The cluster is switched to a standby and back."
        var course: Course?
        for _ in 1...2 {
            try await stage.prepareStandby()
            let before = self.cluster
            let done = try await self.disturb(.change, "\(before.metadata.name) is hibernated.") {
                try await stage.hibernateAndSwitch()
                let start = self.journal.mark(.change, "The promotion of its standby is approved.")
                try await stage.restore(to: .latest)
                self.clients.beginEpoch(keepingWritesUntil: nil)
                let milliseconds = (self.clients.elapsed - start).nanoseconds / 1_000_000
                self.journal.mark(.note, "The promotion took \(milliseconds) ms, until all members were ready.")
            } until: {
                $0.status.clusterID != before.status.clusterID
            }
            let longest = done.recovery.map { max($0, course?.recovery ?? .zero) }
            course = Course(summary: summary, start: course?.start ?? done.start, recovery: longest)
            if longest == nil { break }
        }
        return course ?? Course(summary: summary, start: self.clients.elapsed)
    }
}
