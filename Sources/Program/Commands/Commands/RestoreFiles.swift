internal import ArgumentParser
internal import Client

struct RestoreFiles: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore-files", abstract: "Build a data directory or a snapshot file from backups and WALs.",
        discussion: """
            Needs neither a controller nor a running etcd. etcd and `quorate member` start from the directory as a new cluster.

            --from can be repeated, in any order. It takes snapshots, databases, data directories, directories of *.wal files, \
            spools, warm replicas, and backup stores with their WAL archives. The restore starts from the newest database at or \
            before the target, and replays the WAL that reaches furthest. The sources are not changed. A report is printed, and \
            written next to the directory. It says whether authentication is enabled in the restored data.

            The revision is bumped well past any that the sources show, and the gap is marked as compacted, so that no watch \
            resumes from a revision that now means something else. Leases keep their remaining TTL.

            Members that are restored separately need the same sources and options. With several members, the cluster ID \
            depends on the restored data, so those that differ reject each other. Compare their reports before you start them.

            --snapshot-file writes one ordinary snapshot instead, with its checksum and the revision bump inside. Restore all \
            members from it with `etcdutl snapshot restore`, or give it to kubespray, K3s, RKE2 or Talos.

            If an external cluster was restored or replaced, its store has timelines from before and after that rollback. \
            While it waits for acceptance, a restore of the latest point lists them, and --timeline must choose one.

            --spec without --from reads the backups of the spec's cluster. For the latest point, it uses a copy that has later \
            writes than the first store, and says so.

            A damaged database is repaired if the WAL or another source has what is missing. Otherwise \
            --allow-damaged-database takes what is readable, and the report lists the keys that may be wrong.

            --from also takes the SQLite database of K3s, state.db, as the only source. Stop K3s first.

            To restore a cluster that a controller manages, use `quorate restore`; for kubeadm, `quorate restore-host`.

            Examples:
              quorate restore-files --from snapshot.db --data-dir ./new
              quorate restore-files --from snapshot.db --data-dir ./new --name m1 \\
                --initial-cluster m1=http://10.0.0.1:2380
              quorate restore-files --from snapshot.db --from ./data/m1 \\
                --from ./data/m3 --data-dir ./new
              quorate restore-files --from ./data/m1 --data-dir ./new \\
                --before-delete /registry/pods/default/db
              quorate restore-files --from ./backups --snapshot-file restored.db \\
                --to-time 2026-11-22T14:03:22Z
              quorate restore-files --from ./backups --snapshot-file restored.db \\
                --timeline 6b02f5a1c41d9e07
              quorate restore-files --from /var/lib/etcd --snapshot-file salvaged.db \\
                --allow-damaged-database
              quorate restore-files --spec control-plane.yaml \\
                  --snapshot-file restored.db --host-files ./host-files
              quorate restore-files --from /var/lib/rancher/k3s/server/db/state.db \\
                --data-dir ./new --bump-revision 0
            """)

    @OptionGroup var sources: RestoreSourceOptions

    @Option(name: .shortAndLong, help: .format)
    var output: DocumentFormat?

    @OptionGroup(title: "Restore target") var moment: RestoreTargetOptions
    @OptionGroup(title: "The new data directory or snapshot file") var files: RestoreFileOptions

    func validate() throws {
        try self.files.validate(sources: self.sources.from)
    }

    func run() async throws {
        var files = self.files
        files.format = self.output
        try await files.run(from: self.sources.from, to: self.moment)
    }
}
