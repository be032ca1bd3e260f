package import Platform

extension BackupReport: Fielded, Documented {
    package static var blank: BackupReport { BackupReport(time: Timestamp(seconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.acceptUnknownFromStore()
        list.field("time", &self.time, .timestamp, "", .required)
        list.field("nextRun", &self.nextRun, .timestamp, "")
        list.field("snapshots", &self.snapshots, .list(of: .object), "", .required)
        list.field("damaged", &self.damaged, .list(of: .object), "")
        list.field("others", &self.others, .list(of: .object), "")
        list.field("window", &self.window, .object, "")
        list.field("gaps", &self.gaps, .list(of: .object), "")
        list.field("revisionOnly", &self.revisionOnly, .list(of: .object), "", isOmitted: self.revisionOnly.isEmpty)
        list.field("stretches", &self.stretches, .list(of: .object), "")
        list.field("stored", &self.stored, .object, "")
        list.field("unsent", &self.unsent, .object, "")
        list.field("external", &self.isExternal, .bool, "Whether the cluster is external.", isOmitted: !self.isExternal)
        list.field("storeUnreadable", &self.isStoreUnreadable, .bool, "", isOmitted: !self.isStoreUnreadable)
        list.field("outOfDate", &self.isOutOfDate, .bool, "", isOmitted: !self.isOutOfDate)
        list.field("findings", &self.findings, .list(of: .object), "", isOmitted: self.findings.isEmpty)
        list.field("copies", &self.copies, .list(of: .object), "", isOmitted: self.copies.isEmpty)
        list.field("pendingRemovals", &self.pendingRemovals, .list(of: .object), "", isOmitted: self.pendingRemovals.isEmpty)
        list.field("newestCommand", &self.newestCommand, .text, "")
        list.field(
            "newestMissingIdentities", &self.newestMissingIdentities, .list(of: .text), "",
            isOmitted: self.newestMissingIdentities.isEmpty)
        list.field("recipients", &self.recipients, .list(of: .object), "", isOmitted: self.recipients.isEmpty)
        list.field("notes", &self.notes, .list(of: .text), "")
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension BackupRow: Fielded {
    package static var blank: BackupRow {
        BackupRow(name: "", takenAt: Timestamp(seconds: 0), revision: 0, sizeBytes: 0, uri: "", clusterID: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "", .required)
        list.field("takenAt", &self.takenAt, .timestamp, "", .required)
        list.field("revision", &self.revision, .integer, "")
        list.field("sizeBytes", &self.sizeBytes, .integer, "")
        list.field("uri", &self.uri, .text, "", .required)
        list.field("clusterID", &self.clusterID, .text, "")
        list.field("keptBy", &self.keptBy, .list(of: .text), "")
        list.field("keptUntil", &self.keptUntil, .timestamp, "")
        list.field("removedNext", &self.isRemovedNext, .bool, "")
        list.field("verifiedAt", &self.verifiedAt, .timestamp, "")
        list.field("storedBytes", &self.storedBytes, .integer, "")
        list.field("recipientIDs", &self.recipientIDs, .list(of: .text), "", isOmitted: self.recipientIDs.isEmpty)
        list.field("unusableReason", &self.unusableReason, .text, "")
        list.field("pinned", &self.isPinned, .bool, "", isOmitted: !self.isPinned)
        list.field("dependentPoints", &self.dependentPoints, .object, "")
    }
}

extension StoreRecipients: Fielded {
    package static var blank: StoreRecipients { StoreRecipients(copy: nil) }

    package mutating func fields(_ list: inout Fields) {
        list.field("copy", &self.copy, .text, "")
        list.field("snapshots", &self.snapshots, .list(of: .text), "")
        list.field("wal", &self.wal, .list(of: .text), "")
    }
}

extension UnsentLog: Fielded {
    package static var blank: UnsentLog { UnsentLog(revisions: nil, seconds: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("revisions", &self.revisions, .integer, "")
        list.field("seconds", &self.seconds, .integer, "", .required)
    }
}

extension DamagedSnapshot: Fielded {
    package static var blank: DamagedSnapshot { DamagedSnapshot(name: "", reason: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "", .required)
        list.field("reason", &self.reason, .text, "")
    }
}

extension RestorableStretch: Fielded {
    package static var blank: RestorableStretch {
        RestorableStretch(earliest: Timestamp(seconds: 0), latest: Timestamp(seconds: 0), command: "")
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("earliest", &self.earliest, .timestamp, "", .required)
        list.field("latest", &self.latest, .timestamp, "", .required)
        list.field("command", &self.command, .text, "")
        list.field(
            "missingIdentities", &self.missingIdentities, .list(of: .text), "", isOmitted: self.missingIdentities.isEmpty)
    }
}
