package import Platform

extension SnapshotManifest {
    private static let kind = "SnapshotManifest"

    /// The manifest's file.
    func encoded() -> [UInt8] {
        var object: Mapping = [
            "name": .string(self.name),
            "cluster": .string(self.labels.cluster),
            "clusterID": .string(self.labels.clusterID),
            "member": .string(self.labels.member),
            "takenAt": .string(self.labels.takenAt.exact),
            "sizeBytes": .int(self.sizeBytes),
            "sha256": .string(self.sha256),
            "revision": .int(self.contents.revision),
            "compactRevision": .int(self.contents.compactRevision),
            "raftIndex": .int(self.contents.raftIndex),
            "raftTerm": .int(self.contents.raftTerm),
            "keys": .int(self.contents.keys),
            "rows": .int(self.contents.rows),
            "members": .sequence(self.contents.members.map { .string($0) }),
            "previousName": .string(self.previousName),
            "previous": .string(self.previous),
            "number": .int(self.number),
        ]
        if !self.labels.uid.isEmpty { object["clusterUID"] = .string(self.labels.uid) }
        if !self.labels.completedRestores.isEmpty {
            object["completedRestores"] = .sequence(self.labels.completedRestores.map { .string($0) })
        }
        if !self.labels.ancestorClusterIDs.isEmpty {
            object["ancestorClusterIDs"] = .sequence(self.labels.ancestorClusterIDs.map { .string($0) })
        }
        if !self.labels.defaults.isEmpty { object["defaults"] = .sequence(self.labels.defaults.map { .string($0) }) }
        if let id = self.labels.externalClusterID { object["externalClusterID"] = .string(id) }
        if let users = self.labels.users { object["users"] = users.node }
        if let id = self.labels.rollbackID { object["rollbackID"] = .string(id) }
        if let id = self.labels.acceptedRollbackID { object["acceptedRollbackID"] = .string(id) }
        if let origin = self.labels.restoreOrigin { object["restoreOrigin"] = origin.node }
        if !self.labels.divergences.isEmpty { object["divergences"] = .sequence(self.labels.divergences.map(\.node)) }
        if self.labels.isCheckpoint { object["checkpoint"] = .bool(true) }
        if self.labels.isByDefaultSchedule { object["defaultSchedule"] = .bool(true) }
        if let memberHash = self.labels.memberHash { object["memberHash"] = memberHash.node }
        if let version = self.labels.etcdVersion { object["etcdVersion"] = .string(version) }
        if let isAuthEnabled = self.contents.isAuthEnabled { object["authEnabled"] = .bool(isAuthEnabled) }
        if let stored { object["stored"] = .mapping(stored.fields) }
        return SealedText.record(kind: Self.kind, object)
    }

    /// - Parameters:
    ///   - bytes: The manifest's file.
    ///   - uri: Where the snapshot is: beside the manifest, even if the directory was moved.
    init(decoding bytes: [UInt8], of path: String, uri: String) throws(BackupError) {
        let reader = try SealedText.fields(kind: Self.kind, in: bytes, of: path)
        self.init(
            name: try reader.text("name"), uri: uri,
            labels: SnapshotLabels(
                cluster: try reader.text("cluster"), uid: reader.object["clusterUID"]?.string ?? "",
                clusterID: try reader.text("clusterID"), member: try reader.text("member"),
                takenAt: try reader.time("takenAt")),
            sizeBytes: try reader.integer("sizeBytes"), sha256: try reader.text("sha256"),
            contents: SnapshotContents(
                revision: try reader.integer("revision"), compactRevision: try reader.integer("compactRevision"),
                raftIndex: try reader.integer("raftIndex"), raftTerm: try reader.integer("raftTerm"),
                keys: try reader.integer("keys"), rows: try reader.integer("rows"), members: try reader.texts("members"),
                isAuthEnabled: reader.object["authEnabled"]?.bool),
            previous: try reader.text("previous"), previousName: try reader.text("previousName"),
            number: try reader.object["number"] == nil ? 0 : reader.integer("number"))
        self.labels.ancestorClusterIDs = reader.object["ancestorClusterIDs"]?.sequence?.compactMap(\.string) ?? []
        self.labels.completedRestores = reader.object["completedRestores"]?.sequence?.compactMap(\.string) ?? []
        self.labels.defaults = reader.object["defaults"]?.sequence?.compactMap(\.string) ?? []
        self.labels.externalClusterID = reader.object["externalClusterID"]?.string
        self.labels.users = UserFingerprint(reader.object["users"])
        self.labels.rollbackID = reader.object["rollbackID"]?.string
        self.labels.acceptedRollbackID = reader.object["acceptedRollbackID"]?.string
        self.labels.restoreOrigin = RestoreOrigin(reader.object["restoreOrigin"])
        for node in reader.object["divergences"]?.sequence ?? [] {
            self.labels.divergences.append(try Divergence(FieldReader(object: node, path: path)))
        }
        self.labels.isCheckpoint = reader.object["checkpoint"]?.bool ?? false
        self.labels.isByDefaultSchedule = reader.object["defaultSchedule"]?.bool ?? false
        self.labels.memberHash = MemberHash(reader.object["memberHash"])
        self.labels.etcdVersion = reader.object["etcdVersion"]?.string
        if let stored = reader.object["stored"] { self.stored = try StoredForm(stored, of: path) }
    }
}

/// Reads fields of an object, with errors that name the file and the field.
package struct FieldReader {
    package static let apiVersion = "quorate.dev/v1alpha1"

    package var object: Node
    package var path: String

    package init(object: Node, path: String) {
        self.object = object
        self.path = path
    }

    package func error(_ field: String) -> BackupError {
        BackupError(.damaged, "\(self.path): field \(field) is missing or invalid")
    }

    /// The object's kind, which must be one of these.
    @discardableResult
    package func kind(among kinds: [String]) throws(BackupError) -> String {
        let (version, kind) = (try self.text("apiVersion"), try self.text("kind"))
        if version == Self.apiVersion, kinds.contains(kind) { return kind }
        throw BackupError(.damaged, "\(self.path): is a \(kind) of \(version), not a \(kinds[0]) of \(Self.apiVersion)")
    }

    package func text(_ field: String) throws(BackupError) -> String {
        guard let text = self.object[field]?.string else { throw self.error(field) }
        return text
    }

    package func time(_ field: String) throws(BackupError) -> Timestamp {
        guard let time = Timestamp(rfc3339: try self.text(field)) else { throw self.error(field) }
        return time
    }

    func texts(_ field: String) throws(BackupError) -> [String] {
        guard let elements = self.object[field]?.sequence else { throw self.error(field) }
        let texts = elements.compactMap(\.string)
        guard texts.count == elements.count else { throw self.error(field) }
        return texts
    }

    package func integer<Integer: FixedWidthInteger>(_ field: String) throws(BackupError) -> Integer {
        guard let integer = self.object[field]?.int.flatMap({ Integer(exactly: $0) }) else { throw self.error(field) }
        return integer
    }
}

extension Timestamp {
    /// RFC 3339 to the nanosecond, so that a time read back is the one that was written.
    package var exact: String {
        let fraction = self.nanoseconds - self.seconds &* 1_000_000_000
        guard fraction > 0 else { return self.description }
        let digits = String(fraction)
        return self.description.dropLast() + "." + String(repeating: "0", count: 9 - digits.count) + digits + "Z"
    }
}
