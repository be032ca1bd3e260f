internal import ArgumentParser
internal import Client
internal import ObjectRecovery
internal import Platform

struct ObjectsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "objects",
        abstract: "Find, read and recover the Kubernetes objects that a cluster stores or stored.",
        discussion: """
            Objects are named as in kubectl. Their versions come from etcd's own history, the snapshots and the WAL archive. \
            With --from, the subcommands that only read need no controller.

            Examples:
              quorate objects changes --deleted --since 2h
              quorate objects history deployment/web -n shop
              quorate objects undelete namespace/shop
              quorate objects undo --release shop -n shop --since 30m
            """,
        subcommands: [
            Changes.self, History.self, Get.self, List.self, Export.self, Usage.self, Undo.self, Undelete.self, Revert.self,
            Records.self, Reindex.self,
        ])

    private static var objectHelp: ArgumentHelp { ArgumentHelp("The object, such as deployment/web.", valueName: "type/name") }
    static var searchHelp: ArgumentHelp {
        ArgumentHelp("How far back to look for the deletion. The default is 1d.", valueName: "time")
    }
    static let day = Duration.seconds(86_400)

    static func time(_ word: String) throws -> Timestamp { try TimeSpan.moment(word, now: SystemClock().now()) }

    /// - Parameter end: Nil for now.
    static func time(_ length: Duration, before end: Timestamp?) -> Timestamp {
        Timestamp(seconds: (end ?? SystemClock().now()).seconds) - length
    }

    struct Changes: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "changes", abstract: "List what was created, changed and deleted in a period.",
            discussion: """
                The default is the last hour, in all namespaces. Events and Leases are left out unless you name them. Each \
                burst of deletions is shown with the command that undoes it.

                Examples:
                  quorate objects changes --deleted --since 6h
                  quorate objects changes deployments -n shop --since 2h --until 1h
                """)

        @Argument(help: "Only objects of this type.") var type: String?
        @Flag(name: .long, help: "Only objects that were deleted, or are being deleted.") var deleted = false
        @OptionGroup var period: ObjectPeriodOptions
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }
        var request: ObjectRequest {
            var request = self.options.request(.changes)
            self.period.apply(to: &request, length: .seconds(3600))
            request.resource = self.type
            request.isDeletedOnly = self.deleted
            return request
        }
    }

    struct History: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "history", abstract: "List the versions of an object, with what each changed and its field manager.",
            discussion: """
                The default is the last day.

                Examples:
                  quorate objects history deployment/web -n shop
                  quorate objects history cm/settings -n shop --since 7d --from ./backups
                """)

        @Argument(help: ObjectsCommand.objectHelp) var object: [String]
        @Flag(name: .long, help: "Show the data of a Secret.") var showSecrets = false
        @OptionGroup var period: ObjectPeriodOptions
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }
        var request: ObjectRequest {
            var request = self.options.request(.history, object: self.object)
            self.period.apply(to: &request, length: ObjectsCommand.day)
            request.showsSecrets = self.showSecrets
            return request
        }
    }

    struct Get: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "get", abstract: "Print an object as it was at a time or revision.",
            discussion: """
                Examples:
                  quorate objects get deployment/web -n shop --at-time 2h
                  quorate objects get cm/settings -n shop --before-delete --for-apply
                  quorate objects get secret/db -n shop --from snapshot.db --show-secrets
                """)

        @Argument(help: ObjectsCommand.objectHelp) var object: [String]
        @OptionGroup var point: ObjectPointOptions
        @OptionGroup var format: ObjectPrintOptions
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }
        var request: ObjectRequest {
            var request = self.options.request(.get, object: self.object)
            self.point.apply(to: &request)
            self.format.apply(to: &request)
            return request
        }
    }

    struct Usage: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "usage", abstract: "Show what fills the database, which objects are written most, and by whom.",
            discussion: """
                Examples:
                  quorate objects usage --since 6h
                  quorate objects usage -n shop --from snapshot.db
                """)

        @Option(
            name: .long,
            help: ArgumentHelp("Count writes from this time on. The default is the last compaction.", valueName: "time"),
            transform: ObjectsCommand.time)
        var since: Timestamp?
        @Option(name: .long, help: ArgumentHelp("How many of the largest and of the most written to show.", valueName: "n"))
        var limit = 10
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }
        var request: ObjectRequest {
            var request = self.options.request(.usage)
            request.since = self.since
            request.limit = self.limit
            return request
        }
    }

    struct Undelete: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "undelete",
            abstract: "Bring back an object with its dependents, a namespace with its contents, or a CRD with its resources.",
            discussion: """
                Writes the objects into the running cluster as they were just before the deletion began. UIDs, status and \
                volume bindings are kept, and a claim comes back together with its volume. An object that is still terminating \
                keeps its later edits. Other objects are not changed. An interrupted run can be repeated.

                The writes go straight to etcd, so they bypass admission and audit. An object that conflicts with the cluster \
                is held back, and the preview names the check.

                Examples:
                  quorate objects undelete namespace/shop
                  quorate objects undelete deploy/web svc/web -n shop
                  quorate objects undelete crd/zones.example.com --since 7d
                  quorate objects undelete apiservice/v1.example.com --skip-check backend
                  quorate objects undelete sts/db -n shop --cluster control-plane --approve
                """)

        @Argument(help: ArgumentHelp("One or more objects, such as deployment/web.", valueName: "type/name")) var object:
            [String]
        @Option(name: .long, help: ObjectsCommand.searchHelp, transform: ObjectsCommand.time) var since: Timestamp?
        @Flag(name: .long, help: "Also restore the missing encrypted objects that may be dependents.") var withEncrypted = false
        @OptionGroup var target: ObjectTargetOptions
        @OptionGroup var write: ObjectWriteOptions
        @OptionGroup var checks: ObjectCheckOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var request: ObjectRequest {
            var request = self.options.request(.undelete, object: self.object)
            self.target.apply(to: &request)
            self.write.apply(to: &request)
            request.skippedChecks = self.checks.skipCheck
            if request.target == nil { request.since = self.since ?? ObjectsCommand.time(ObjectsCommand.day, before: nil) }
            request.includesEncrypted = self.withEncrypted
            return request
        }
    }

    struct Revert: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "revert", abstract: "Change an object's fields back to those of an earlier version.",
            discussion: """
                The status stays, and the generation rises. The write goes straight to etcd, so it bypasses validation, \
                admission and audit. To keep those, run the kubectl command that -o patch prints.

                Examples:
                  quorate objects revert deployment/web -n shop --to-revision 41950
                  quorate objects revert secret/db -n shop --to-time 2h --approve
                  quorate objects revert cm/settings -n shop --to-time 2h -o patch
                """)

        @Argument(help: ObjectsCommand.objectHelp) var object: [String]
        @Flag(name: .long, help: "Show the data of a Secret in the preview.") var showSecrets = false
        @OptionGroup var target: ObjectTargetOptions
        @OptionGroup var write: ObjectWriteOptions
        @OptionGroup var checks: ObjectCheckOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var request: ObjectRequest {
            var request = self.options.request(.revert, object: self.object)
            self.target.apply(to: &request)
            self.write.apply(to: &request)
            request.skippedChecks = self.checks.skipCheck
            request.showsSecrets = self.showSecrets
            return request
        }
    }
}
