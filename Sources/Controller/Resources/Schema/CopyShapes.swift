internal import Domain
internal import Platform

extension BackupCopySpec: Fielded {
    package static var blank: BackupCopySpec { BackupCopySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .objectName, "The copy's name in the status, metrics and commands.", .required)
        list.field("store", &self.store, .object, "A directory or a bucket, with the fields of the first store.", .required)
        list.rule("store", message: self.store == BackupStoreSpec() ? "give directory or s3" : nil)
        list.field("retention", &self.retention, .object, "Which snapshots it keeps. The default is the first store's rules.")
        list.field(
            "maxLag", &self.maxLag, .duration(.seconds(10)...(.seconds(86_400)), wholeMilliseconds: true),
            "How far it may lag behind the first store's WAL archive before a condition reports it.")
    }
}

extension BackupSpec {
    private static let maxCopies = 4

    var copiesRefusal: String? {
        guard self.copies.count <= Self.maxCopies else { return "give at most \(Self.maxCopies)" }
        return Set(self.copies.map(\.name)).count < self.copies.count ? "each needs its own name" : nil
    }
}

extension BackupCopyStatus: Fielded {
    package static var blank: BackupCopyStatus { BackupCopyStatus(name: "", store: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the copy in the spec.", .required)
        list.field("store", &self.store, .text, "The copy's path or URI, as a restore takes it.")
        list.field("storeID", &self.storeID, .text, "The ID of the store that was found there.")
        list.field("ready", &self.ready, .choice(unknown: .unknown), "Whether it is up to date: True, False or Unknown.")
        list.field("reason", &self.reason, .text, "Why, in one word.")
        list.field("message", &self.message, .text, "What is wrong with the copy.", isOmitted: self.message.isEmpty)
        list.field("lastSnapshotTime", &self.lastSnapshotTime, .timestamp, "When its newest snapshot was taken.")
        list.field(
            "recoveryWindow", &self.recoveryWindow, .object,
            "The newest period in which every point in time can be restored from it.")
        list.field("lagSeconds", &self.lagSeconds, .integer, "The age of the oldest backed-up data that it may lack.")
        list.field("verification", &self.verification, .object, "The schedule and the results of the copy's verifications.")
    }
}

extension HeartbeatSpec: Fielded {
    package static var blank: HeartbeatSpec { HeartbeatSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("urlFile", &self.urlFile, .path, "A file on the controller's host that holds the URL.")
        list.field("urlSecret", &self.urlSecret, .object, "On Kubernetes, instead of a file: a Secret with the key url.")
        list.unsupported("url", instead: "the URL is a secret, so put it in urlFile or urlSecret")
        list.rule(
            "urlFile", "urlSecret",
            message: (self.urlFile == nil) == (self.urlSecret == nil) ? "give either urlFile or urlSecret" : nil)
        list.field(
            "interval", &self.interval, .duration(.seconds(1)...(.seconds(86_400)), wholeMilliseconds: true),
            "The time between two requests.")
    }
}
