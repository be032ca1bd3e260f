package import KubernetesStorage

/// One message of the response to an ``ObjectRequest``. Times are in RFC 3339, and say when the WAL archive saw a change.
package enum ObjectEvent: Sendable, Hashable, Codable {
    case progress(phase: String, done: Int64, total: Int64)
    /// A sentence on what is waited for, or on where the result is incomplete.
    case note(text: String)
    case changes(report: ChangeReport)
    case history(report: VersionReport)
    case object(json: String)
    case usage(report: UsageReport)
    case list(report: ListReport)
    /// The number of key lists that were rebuilt.
    case reindexed(count: Int)
    case records(report: RecordReport)
    case plan(report: ObjectPlan)
    case result(report: ObjectResult)
    case failure(message: String, isRefusal: Bool)
}

/// An object, as reports name it.
package struct ReportedObject: Sendable, Hashable, Codable {
    /// Such as `deployments.apps`.
    package var resource: String
    /// Empty for a cluster-scoped object.
    package var namespace: String
    package var name: String

    package init(_ key: StorageKey) {
        self.resource = key.resource.description
        self.namespace = key.namespace
        self.name = key.name
    }

    var sortKey: (String, String, String) { (self.resource, self.namespace, self.name) }
}

/// Consecutive revisions, and when the WAL archive saw the first and the last of them, where that is known.
package struct ReportedPeriod: Sendable, Hashable, Codable {
    package var firstRevision: Int64
    package var lastRevision: Int64
    package var firstTime: String?
    package var lastTime: String?
}

/// The objects that existed at a revision.
package struct ListReport: Sendable, Hashable, Codable {
    /// One object.
    package struct Item: Sendable, Hashable, Codable {
        package var object: ReportedObject
        /// Its last change.
        package var revision: Int64
        /// Of the stored value.
        package var bytes: Int
    }

    package var revision: Int64
    /// The first ones, by resource, namespace and name.
    package var objects: [Item]
    package var totalObjects: Int
}

/// What a revision did to an object.
package enum ObjectChangeKind: String, Sendable, Hashable, Codable {
    /// The version that it had at the start of the period.
    case existed
    case created, changed, terminating, deleted
    /// It was deleted and then created.
    case recreated
}

/// What was created, changed and deleted in a period.
package struct ChangeReport: Sendable, Hashable, Codable {
    /// How many objects of one resource and namespace had each outcome.
    package struct Group: Sendable, Hashable, Codable {
        package var namespace: String
        package var resource: String
        package var created = 0
        package var changed = 0
        /// Includes objects that are terminating or were re-created.
        package var deleted = 0
    }

    /// The outcome for one object, and its last change. For an object that was deleted, that is the last step of the deletion.
    package struct Item: Sendable, Hashable, Codable {
        package var object: ReportedObject
        package var change: ObjectChangeKind
        package var revision: Int64
        package var time: String?
    }

    /// Several deletions that followed each other closely. Pods and other objects that come and go are not counted.
    package struct Burst: Sendable, Hashable, Codable {
        package var period: ReportedPeriod
        package var deleted: Int
        package var resources: [String]
        package var namespaces: [String]
        /// Values for `--exclude` that keep the routine deletions of the period out of its undo.
        package var excluded: [String]?
    }

    /// Those with the most deletions first.
    package var groups: [Group]
    package var totalGroups: Int
    /// The most recent ones, oldest first.
    package var objects: [Item]
    package var totalObjects: Int
    /// The most recent ones and the largest, oldest first. Older controllers send none.
    package var bursts: [Burst]?
    /// The resources of the objects that are in no burst because similar ones are created and deleted all the time.
    package var routineResources: [String]?
    /// The first and the last revision of the period that were read, of any key; nil if there are none.
    package var period: ReportedPeriod?
    /// The revisions that may be in the period, and that no source has. The report is incomplete unless this is nil.
    package var missingRevisions: [ReportedPeriod]?
}

/// The versions of one object.
package struct VersionReport: Sendable, Hashable, Codable {
    /// One write.
    package struct Item: Sendable, Hashable, Codable {
        package var change: ObjectChangeKind
        package var revision: Int64
        package var time: String?
        package var manager: String?
        /// From the version before it: a line each.
        package var differences: [String] = []
    }

    package var object: ReportedObject
    /// The most recent ones, oldest first.
    package var versions: [Item]
    package var totalVersions: Int
}

/// What fills a database, and what is written to it.
package struct UsageReport: Sendable, Hashable, Codable {
    /// The totals of a resource or a namespace.
    package struct Row: Sendable, Hashable, Codable {
        package var name: String
        /// The current objects, and the bytes of their current versions.
        package var objects: Int64 = 0
        package var bytes: Int64 = 0
        package var writes: Int64 = 0
        package var writtenBytes: Int64 = 0
    }

    /// The writes of one object.
    package struct Item: Sendable, Hashable, Codable {
        package var object: ReportedObject
        package var writes: Int64
        package var writtenBytes: Int64
        /// False if too many objects were written to count for all of them. The numbers are then lower bounds.
        package var isExact: Bool
        /// The field managers of its recent writes, the most frequent first.
        package var managers: [String] = []
    }

    package var revision: Int64
    /// The first revision whose writes are counted; nil if there are none.
    package var writesSinceRevision: Int64?
    package var total: Row
    /// The largest and the most written, by size.
    package var resources: [Row]
    package var namespaces: [Row]
    /// The most written first. Older controllers send none.
    package var mostWritten: [Item]?
}

/// The records that undos, reverts and undeletes have left.
package struct RecordReport: Sendable, Hashable, Codable {
    /// One run.
    package struct Item: Sendable, Hashable, Codable {
        package var id: String
        package var time: String
        package var verb: String
        /// False if it is still running or was interrupted.
        package var isFinished: Bool
        /// The first few, unless this record was asked for by its ID.
        package var objects: [ReportedObject]
        package var totalObjects: Int
    }

    /// Oldest first.
    package var records: [Item]
}

/// What an undelete, a revert or an undo would write.
package struct ObjectPlan: Sendable, Hashable, Codable {
    /// What is done with an object.
    package enum Action: String, Sendable, Hashable, Codable {
        case restore, cancelDeletion, revert, remove, unchanged, skip, blocked
    }

    /// A field of an edited object.
    package struct Field: Sendable, Hashable, Codable {
        package var path: String
        /// The field managers that wrote it, where they are known.
        package var managers: [String]
        /// Why it conflicts or is left alone.
        package var reason: String?
    }

    /// One object of the plan.
    package struct Item: Sendable, Hashable, Codable {
        package var object: ReportedObject
        package var action: Action
        package var reason: String?
        /// For an object that an undo reverts: a line each.
        package var differences: [String]?
        /// The fields that are changed back, that were changed again, and that controllers changed.
        package var undone: [Field]?
        package var conflicts: [Field]?
        package var leftAlone: [Field]?
        /// A shell command that patches or deletes the object with kubectl.
        package var command: String?

        package init(_ key: StorageKey, _ action: Action, reason: String? = nil) {
            self.object = ReportedObject(key)
            self.action = action
            self.reason = reason
        }
    }

    /// What an approval names.
    package var id: String
    /// The first object that was named; nil for an undo.
    package var object: ReportedObject?
    /// Any further ones.
    package var moreObjects: [ReportedObject]?
    /// For an undo.
    package var period: ReportedPeriod?
    /// The revision whose versions are written.
    package var revision: Int64
    package var deletionTime: String?
    package var objects: [Item] = []
    /// For a revert: a line each.
    package var differences: [String] = []
    package var warnings: [String] = []

    package init(id: String, roots: [StorageKey], revision: Int64) {
        self.id = id
        self.object = roots.first.map(ReportedObject.init)
        self.moreObjects = roots.count > 1 ? roots.dropFirst().map(ReportedObject.init) : nil
        self.revision = revision
    }

    package var writeCount: Int { self.objects.count { [.restore, .cancelDeletion, .revert, .remove].contains($0.action) } }

    /// Whether an approval has anything to write, or to check after an interrupted run.
    package var hasEffect: Bool {
        let isBlocked = self.objects.contains { $0.action == .blocked }
        return self.writeCount > 0
            || self.objects.contains { $0.action == .unchanged && (!isBlocked || $0.object == self.object) }
    }
}

/// What the cluster had at the end of a recovery.
package struct ObjectResult: Sendable, Hashable, Codable {
    /// Objects of the plan that exist.
    package var present = 0
    /// Those of them that were deleted again, and written again.
    package var repaired = 0
    /// Objects that a controller replaced with an equivalent one.
    package var replaced = 0
    /// Objects whose edits were undone. Older controllers do not send it.
    package var reverted: Int?
    /// Deleted objects that the plan lists because they may belong to it, and that are still missing.
    package var stillMissing: Int?
    /// Created objects that were removed, and have stayed away.
    package var removed: Int?
    /// What `undo --record` takes; nil if nothing was written.
    package var record: String?
    package var lost: [ObjectPlan.Item] = []

    package init() {}
}
