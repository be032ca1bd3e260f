internal import ArgumentParser
internal import Backups
internal import Platform
internal import Services

/// What `quorate run` has for clusters whose controller lost its memory.
struct RecoverOptions: ParsableArguments {
    @Flag(
        name: .long,
        help: ArgumentHelp(
            "Find clusters whose controller has lost its --data-dir, and take them over.",
            discussion: """
                Without --approve, the clusters are only listed. The search covers members on this host, the parent of \
                --data-dir, ./data, joined hosts, and the backup stores in the spec files. To search other backup stores \
                instead, give --store a directory or s3://BUCKET/PREFIX; a cluster then uses the store in which it was found. \
                --store also takes a cluster.json file, or a copy of a host's /var/lib/quorate.
                """))
    var recover = false

    @Flag(name: .approveOrYes, help: "With --recover: take the clusters over, and keep running.")
    var approve = false

    @Option(
        name: .customLong("clusters"),
        help: ArgumentHelp(
            "With --recover: only these clusters, as comma-separated names or uids, such as orders,shop/carts.",
            discussion: "The default is every cluster that is found, unless its controller is still running on this host.",
            valueName: "names"))
    var clusterNames: String?

    @Flag(
        name: .long,
        help: ArgumentHelp(
            "With --recover: create a new CA for clusters whose key file is lost.",
            discussion: """
                Members are made to trust it one at a time, and the cluster stays available. Then give clients new files with \
                `quorate certificates client NAME`, and switch the members with `quorate certificates rotate NAME`. If the \
                members are lost too, the restored cluster uses only the new CA.
                """))
    var newAuthority = false

    /// Those of `--store` that are backup stores.
    /// - Parameter stores: What `--store` was given.
    func backupStores(among stores: [String]) -> [String] {
        self.recover ? stores.filter { !$0.hasPrefix("http://") && !$0.hasPrefix("https://") && SocketURL($0) == nil } : []
    }

    func check(isKubernetes: Bool) throws(ValidationError) {
        guard self.recover || !self.approve && !self.newAuthority && self.clusterNames == nil else {
            throw ValidationError("--approve, --clusters and --new-authority require --recover.")
        }
        guard !self.recover || !isKubernetes else {
            throw ValidationError("--recover is not needed with --kubernetes, which keeps no state in --data-dir.")
        }
    }

    /// - Parameters:
    ///   - stores: Those among `--store` that are backup stores.
    ///   - specs: The spec files and directories that the controller was given.
    func run(dataDirectory: String, stores: [String], specs: [String] = []) throws -> RecoveryRun? {
        guard self.recover else { return nil }
        let beside = absolutePath("\(dataDirectory)/..")
        let directories = stores.filter { BucketKind(uri: $0) == nil }.map { absolutePath($0) }
        // Where agents have the clusters' members.
        let clusters = ([beside] + directories).map { "\($0)/clusters" }
        var places: [BackupLocation] = directories.map { .directory($0) }
        for uri in stores {
            guard let kind = BucketKind(uri: uri) else { continue }
            let parts = uri.dropFirst(kind.uriPrefix.count).split(separator: "/", maxSplits: 1)
            guard let bucket = parts.first else {
                throw ValidationError("--store takes \(kind.uriPrefix)BUCKET/PREFIX, not \"\(uri)\"")
            }
            let prefix = parts.dropFirst().joined().split(separator: "/").joined(separator: "/")
            places.append(BackupLocation(kind, bucket: String(bucket), prefix: prefix))
        }
        return RecoveryRun(
            isApproved: self.approve, replacesAuthorities: self.newAuthority,
            names: (self.clusterNames ?? "").split { $0 == "," || $0 == " " }.map(String.init),
            directories: [beside, absolutePath("data")] + clusters + directories, stores: places,
            specs: specs.map { absolutePath($0) }, dataDirectory: absolutePath(dataDirectory))
    }
}
