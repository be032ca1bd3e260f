internal import APIClient
internal import ArgumentParser
internal import Domain
internal import Platform
internal import Resources

/// `restore NAME --undo` and `restore NAME --cancel`.
struct TakeBackOptions: ParsableArguments {
    @Flag(name: .long, help: "Restore the data that the last restore moved aside. Like any restore, it needs --approve.")
    var undo = false

    @Flag(
        name: .long,
        help: "Withdraw previews, and cancel a restore that has not moved any data yet. The old members are restarted.")
    var cancel = false

    /// - Parameters:
    ///   - hasSource: Whether a source or a moment is given, or keys.
    ///   - isOrder: Whether a plan or an approval is given.
    func validate(hasSource: Bool, isOrder: Bool) throws {
        if self.cancel, self.undo || hasSource || isOrder {
            throw ValidationError("--cancel takes only the cluster's name.")
        }
        if self.undo, hasSource {
            throw ValidationError(
                "--undo restores all the data that the last restore moved aside, so it cannot be combined with "
                    + "--from, --prefix or a target. For an earlier point in time, use a directory from the restore's "
                    + "report:  --from DIRECTORY --to-revision N")
        }
    }
}

/// Withdraws the previews of a cluster, and its restores that have moved no data aside.
struct RestoreCancellation {
    let cluster: String

    func run(in context: Context) async throws {
        let open = try await context.client.list(EtcdRestore.self).items.filter {
            $0.spec.clusterRef == self.cluster && !$0.isOver
        }
        guard !open.isEmpty else {
            throw CommandError(
                .unsafe, "no restore of \(self.cluster) is in progress. To undo the last one:  \(self.undoCommand)")
        }
        // The same order given twice would begin once the first is gone: what has not begun goes first.
        for restore in open.sorted(by: { $0.awaitsBeginning && !$1.awaitsBeginning }) {
            try await self.cancel(restore, in: context)
        }
    }

    private var undoCommand: String { "quorate restore \(self.cluster) --undo" }

    private func cancel(_ restore: EtcdRestore, in context: Context) async throws {
        let name = restore.metadata.name
        while true {
            var seen = try await context.client.get(EtcdRestore.self, name)
            if seen.isOver {
                guard seen.status.reason == OneTimeRequests.Refusal.withdrawn.rawValue else { throw self.isLate(seen) }
                return context.note("\(seen.reference): \(seen.status.message)\n")
            }
            if seen.awaitsBeginning {
                seen.withdraw("Cancelled before it started: nothing was done.", at: context.now)
                // The controller begins nothing whose object changed since it read it. The next look shows which was first.
                do {
                    _ = try await context.client.replaceStatus(seen)
                } catch let error as RefusedRequest where error.code == 409 {}
                continue
            }
            guard seen.status.phase == .stopping || seen.status.phase == .movingAside else {
                // It goes on to its end, as it was approved.
                if !seen.spec.approved { _ = try? await self.approve(seen, true, in: context) }
                throw self.isLate(seen)
            }
            if seen.spec.approved { _ = try await self.approve(seen, false, in: context) }
            try await context.clock.sleep(for: Progress.interval)
        }
    }

    private func approve(_ restore: EtcdRestore, _ isApproved: Bool, in context: Context) async throws -> EtcdRestore {
        try await context.client.patch(EtcdRestore.self, restore.metadata.name, #"{"spec":{"approved":\#(isApproved)}}"#)
    }

    private func isLate(_ restore: EtcdRestore) -> CommandError {
        let state = restore.isOver ? "has finished" : "has moved the old data aside, and continues"
        return CommandError(.unsafe, "too late to cancel: \(restore.reference) \(state). To undo it:  \(self.undoCommand)")
    }
}
