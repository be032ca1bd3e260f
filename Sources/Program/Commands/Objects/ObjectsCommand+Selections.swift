internal import ArgumentParser
internal import ObjectRecovery
internal import Platform

/// The subcommands that work on many objects.
extension ObjectsCommand {
    struct List: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the objects that existed at a time or revision.",
            discussion: """
                The default is now, in all namespaces. Events and Leases are left out unless you name them.

                Examples:
                  quorate objects list -n shop --before-delete
                  quorate objects list deployments,services -l app=web --at-time 2h
                  quorate objects list -n shop --from snapshot.db
                """)

        @OptionGroup var filter: ObjectFilterOptions
        @OptionGroup var point: ObjectPointOptions
        @Option(name: .long, help: ArgumentHelp("How many rows to show.", valueName: "n")) var limit = 500
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }

        var request: ObjectRequest {
            var request = self.options.request(.list)
            self.filter.apply(to: &request)
            self.point.apply(to: &request)
            request.limit = self.limit
            return request
        }
    }

    struct Export: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "export", abstract: "Print many objects as they were at a time or revision.",
            discussion: """
                Selects objects as `list` does. With --for-apply, finished Jobs and the objects that controllers create are \
                left out, and the rest is ordered for kubectl. It then prints nothing if there are Secrets, unless you add \
                --show-secrets. It exits with 1 if an object is encrypted at rest, after printing the others.

                Examples:
                  quorate objects export -n shop --from snapshot.db --for-apply --show-secrets
                  quorate objects export configmaps -n shop --at-time 2h
                """)

        @OptionGroup var filter: ObjectFilterOptions
        @OptionGroup var point: ObjectPointOptions
        @OptionGroup var format: ObjectPrintOptions
        @OptionGroup var source: ObjectFileOptions
        @OptionGroup var keyring: IdentityOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var files: (ObjectFileOptions, IdentityOptions)? { (self.source, self.keyring) }

        var request: ObjectRequest {
            var request = self.options.request(.export)
            self.filter.apply(to: &request)
            self.point.apply(to: &request)
            self.format.apply(to: &request)
            return request
        }
    }

    struct Undo: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "undo", abstract: "Put back what was deleted or changed in a period, in all namespaces.",
            discussion: """
                Restores deleted objects, and changes back the fields that the period edited. The status, what controllers \
                maintain and later changes stay. A field that was changed again is a conflict, and holds its object back. \
                `objects changes` prints this command for each burst of deletions.

                The writes go straight to etcd, so they bypass admission and audit; -o patch prints kubectl commands instead. \
                An interrupted run can be repeated. Each run leaves a record, which --record undoes.

                Examples:
                  quorate objects undo --release shop -n shop --since 30m
                  quorate objects undo --deleted -l team=payments --since 1h
                  quorate objects undo deployments -n shop --since 20m --until 10m
                  quorate objects undo --since-revision 41950 --exclude ns/test
                  quorate objects undo -n shop --since 20m --remove-created
                  quorate objects undo deployments -n shop --since 20m -o patch
                  quorate objects undo --record 20270102-080043-5f1c
                """)

        @OptionGroup var filter: ObjectFilterOptions
        @Option(
            name: .long, help: ArgumentHelp("The start: 2026-11-22T14:03:22Z, or 2h for two hours ago.", valueName: "time"),
            transform: ObjectsCommand.time)
        var since: Timestamp?
        @Option(
            name: .long, help: ArgumentHelp("The end. The default is now.", valueName: "time"), transform: ObjectsCommand.time)
        var until: Timestamp?
        @Option(name: .long, help: ArgumentHelp("The first revision to undo.", valueName: "n")) var sinceRevision: Int64?
        @Option(name: .long, help: ArgumentHelp("The last revision to undo.", valueName: "n")) var untilRevision: Int64?
        @Flag(name: .long, help: "Undo only deletions. Objects return with their last content.") var deleted = false
        @Flag(name: .long, help: "Also remove the objects that were created in the period.") var removeCreated = false
        @Option(
            name: .long, help: ArgumentHelp("Undo an earlier undo, revert or undelete instead of a period.", valueName: "id"))
        var record: String?
        @Flag(name: .long, help: "Include the encrypted objects whose edits, labels or release cannot be read.")
        var withEncrypted =
            false
        @Flag(name: .long, help: "Show the data of a Secret in the preview.") var showSecrets = false
        @OptionGroup var write: ObjectWriteOptions
        @OptionGroup var checks: ObjectCheckOptions
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var request: ObjectRequest {
            var request = self.options.request(.undo)
            self.filter.apply(to: &request)
            self.write.apply(to: &request)
            request.since = self.since
            request.until = self.until
            request.firstRevision = self.sinceRevision
            request.lastRevision = self.untilRevision
            request.isDeletedOnly = self.deleted
            request.removesCreated = self.removeCreated
            request.record = self.record
            request.includesEncrypted = self.withEncrypted
            request.showsSecrets = self.showSecrets
            request.skippedChecks = self.checks.skipCheck
            return request
        }
    }

    struct Records: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "records", abstract: "List earlier undos, reverts and undeletes, or the objects of one.",
            discussion: """
                The controller keeps the last 100 records of each cluster. `objects undo --record` undoes one.

                Examples:
                  quorate objects records
                  quorate objects records 20270102-080043-5f1c
                """)

        @Argument(help: "The record whose objects to list.") var id: String?
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var request: ObjectRequest {
            var request = self.options.request(.records)
            request.record = self.id
            return request
        }
    }

    struct Reindex: ObjectSubcommand {
        static let configuration = CommandConfiguration(
            commandName: "reindex", abstract: "Rebuild the missing key lists of the WAL archive.",
            discussion: """
                Key lists spare the other subcommands a replay of the WAL. Segments have none if an earlier version archived \
                them, and some have none after a restart of the controller. This replays those, and writes only their lists.

                Examples:
                  quorate objects reindex
                  quorate objects reindex --since 2d
                """)

        @Option(
            name: .long, help: ArgumentHelp("How far back to go. The default is the whole archive.", valueName: "time"),
            transform: ObjectsCommand.time)
        var since: Timestamp?
        @OptionGroup var options: ObjectOptions
        @OptionGroup(title: "Controller") var connection: ConnectionOptions

        var request: ObjectRequest {
            var request = self.options.request(.reindex)
            request.since = self.since
            return request
        }
    }
}
