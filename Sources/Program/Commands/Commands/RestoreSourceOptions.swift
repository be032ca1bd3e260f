internal import ArgumentParser

/// What `restore`, `restore-files`, `restore-host` and `rehearse` restore from.
struct RestoreSourceOptions: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "A backup store or a copy of it, a snapshot, a member's data directory, a spool or a warm replica, as a path or a "
                + "file:// or s3:// URI.", valueName: "source"),
        completion: .file())
    var from: [String] = []
}
