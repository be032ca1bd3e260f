internal import ArgumentParser
internal import Client
internal import Platform

/// A point in time as given on the command line.
struct TimeArgument: Sendable, Hashable {
    var time: Timestamp
    /// How long before the command it was, where that was typed: the same words mean another moment the next time.
    var ago: TimeSpan?

    init(_ word: String, now: Timestamp) throws(ValidationError) {
        self.time = try TimeSpan.moment(word, now: now)
        self.ago = TimeSpan(argument: word)
    }
}

/// The moment that `restore` and `restore-files` go back to.
struct RestoreTargetOptions: ParsableArguments {
    @Option(name: .long, help: ArgumentHelp("Restore everything up to this revision.", valueName: "n"))
    var toRevision: Int64?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Restore everything known to have been written by this time: 2026-11-22T14:03:22Z, or 2m for two minutes ago.",
            valueName: "time"),
        transform: { try TimeArgument($0, now: SystemClock().now()) })
    var toTime: TimeArgument?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Restore everything before the last deletion of this key. That of a Kubernetes object begins with its "
                + "deletionTimestamp. A key that ends with a slash, and was never deleted, is a prefix.", valueName: "key"))
    var beforeDelete: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Restore from this timeline of the backup store. `quorate verify` lists their IDs.", valueName: "id"))
    var timeline: String?

    @Flag(name: .long, help: "Restore up to damage in a WAL or a gap in the WAL archive. Later writes are lost.")
    var allowDamagedLog = false

    func validate() throws {
        let targets = [self.toRevision != nil, self.toTime != nil, self.beforeDelete != nil].count { $0 }
        guard targets < 2 else { throw ValidationError("Give only one of --to-revision, --to-time and --before-delete.") }
        if let toRevision, toRevision < 1 { throw ValidationError("--to-revision must be at least 1.") }
        if timeline?.isEmpty == true { throw ValidationError("--timeline must not be empty.") }
        if beforeDelete?.isEmpty == true { throw ValidationError("--before-delete must not be empty.") }
    }

    var options: RecoveryOptions {
        var options = RecoveryOptions()
        options.timeline = self.timeline
        options.allowsDamagedLog = self.allowDamagedLog
        return options
    }

    var target: RestoreTarget {
        if let toRevision { return .revision(toRevision) }
        if let toTime { return .time(toTime.time) }
        if let beforeDelete { return .beforeDelete(beforeDelete) }
        return .latest
    }
}
