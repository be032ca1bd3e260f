internal import ArgumentParser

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
