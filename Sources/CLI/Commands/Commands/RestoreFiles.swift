internal import ArgumentParser

struct RestoreFiles: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Make a new data directory from snapshots, data directories and logs.",
        discussion: """
            Needs neither a controller nor a running etcd. etcd and `quorate member` boot from the directory as a new cluster. \
            The report says whether authentication is enabled in it.

            --from repeats, and takes snapshots, databases, data directories, directories of *.wal, and whole backup stores \
            with their archives, in any order. The newest database at or before the target is the start; the log that reaches \
            furthest is applied to it. The sources are not changed. A report is printed, and written beside the directory.

            Revisions continue past all that clients can have seen, and the gap is marked as compacted, so that no watch \
            resumes from a revision that meant something else. Leases keep the time they had left.

            --from also takes the SQLite file in which K3s keeps its objects, state.db, alone. Stop K3s first.

            To restore a cluster that a controller runs, use `quorate restore`.

            Examples:
              quorate restore-files --from snapshot.db --data-dir ./new
              quorate restore-files --from snapshot.db --data-dir ./new --name m1 --initial-cluster m1=http://10.0.0.1:2380
              quorate restore-files --from snapshot.db --from ./data/m1 --from ./data/m3 --data-dir ./new
              quorate restore-files --from ./data/m1 --data-dir ./new --before-delete /registry/pods/default/db
              quorate restore-files --from /var/lib/rancher/k3s/server/db/state.db --data-dir ./new --bump-revision 0
            """)

    @Option(
        name: .long,
        help: ArgumentHelp("Any file or directory of etcd, as a path, file:// or s3:// URI; repeats.", valueName: "path"),
        completion: .file())
    var from: [String] = []

    @OptionGroup(title: "The moment to restore") var moment: RestoreTargetOptions
    @OptionGroup(title: "The new data directory") var files: RestoreFileOptions

    func validate() throws {
        try self.files.validate(sources: self.from)
    }

    func run() throws {
        try self.files.run(from: self.from, to: self.moment, Output.standard(), disk: backupDisk())
    }
}
