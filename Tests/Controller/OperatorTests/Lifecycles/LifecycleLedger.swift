/// Records which data the members and each snapshot hold, and judges every start, restore and removal by that. It reads no
/// manifest, ownership mark or cluster ID, so it cannot share a mistake with `SnapshotLineage`.
struct LifecycleLedger {
    struct Contents {
        /// The timelines that the data descends from, and last its own. An empty start and a bootstrap restore each begin one.
        var lineage: [Int]
        /// A unique number for each write.
        var writes: [Int] = []
        /// The sources of the `spec.bootstrap.restore` requests that the data has been through.
        var requests: Set<String> = []
        /// The names of the `EtcdRestore` requests that it has been through.
        var restoreNames: Set<String> = []

        var timeline: Int { self.lineage.last ?? 0 }
    }

    struct Snapshot {
        var uri: String
        /// The index of its store.
        var store: Int
        var contents: Contents
        /// The index of the identity that opens it; nil if it is not encrypted.
        var key: Int?
    }

    /// What a run must have led to for its checks to mean anything.
    enum Effect: CaseIterable {
        case emptyStart, automaticRestore, requestedRestore, restoreInPlace, removalByRetention, removalByUser
    }

    /// The data in the members' directories; nil if there is none.
    var memberData: Contents?
    /// The snapshots of all stores, oldest first.
    private(set) var snapshots: [Snapshot] = []
    var violations: [String] = []
    private(set) var effects: Set<Effect> = []

    /// By URI. A snapshot whose upload failed may be complete all the same.
    private var attempts: [String: Snapshot] = [:]
    /// The URIs and timelines of the snapshots whose removal the user has confirmed.
    private var confirmedURIs: Set<String> = []
    private var lastNumber = 0

    private mutating func nextNumber() -> Int {
        self.lastNumber += 1
        return self.lastNumber
    }

    private func newest(in store: Int) -> Snapshot? { self.snapshots.last { $0.store == store } }

    mutating func recordWrite() {
        let write = self.nextNumber()
        self.memberData?.writes.append(write)
    }

    mutating func recordAttempt(_ snapshot: Snapshot) { self.attempts[snapshot.uri] = snapshot }

    mutating func confirmRemoval(of uris: Set<String>) {
        self.confirmedURIs.formUnion(uris)
    }

    /// A confirmation ends with the object that it was given for.
    mutating func forgetConfirmations() {
        self.confirmedURIs = []
    }

    /// - Parameter isAuto: Whether `spec.bootstrap.mode` is Auto.
    mutating func recordStart(store: Int, isAuto: Bool) {
        guard self.memberData == nil else { return }
        if isAuto, let newest = self.newest(in: store) {
            self.violations.append("mode Auto started empty, although its store has \(newest.uri)")
        }
        let timeline = self.nextNumber()
        self.memberData = Contents(lineage: [timeline])
        self.effects.insert(.emptyStart)
    }

    /// - Parameter request: The source that `spec.bootstrap.restore` names; nil if mode Auto chose the snapshot.
    mutating func recordRestore(from uri: String?, request: String?, store: Int, isAuto: Bool) {
        guard var contents = self.snapshots.first(where: { $0.uri == uri })?.contents else {
            self.violations.append("the restore is from \(uri ?? "no snapshot"), which is in no store")
            return
        }
        let newest = self.newest(in: store)
        if let request {
            let current = self.memberData ?? (isAuto ? newest?.contents : nil)
            if current?.requests.contains(request) == true {
                self.violations.append("a leftover bootstrap.restore from \(request) ran again")
            }
            contents.requests.insert(request)
        } else if self.memberData != nil {
            self.violations.append("mode Auto replaced retained data")
        } else if let newest, newest.contents.writes != contents.writes {
            self.violations.append("mode Auto restored \(uri ?? ""), which lacks the data of \(newest.uri)")
        }
        contents.lineage.append(self.nextNumber())
        self.memberData = contents
        self.effects.insert(request == nil ? .automaticRestore : .requestedRestore)
    }

    /// - Parameter request: The name of the `EtcdRestore`.
    mutating func recordRestoreInPlace(from uri: String?, request: String) {
        guard var data = self.memberData, let source = self.snapshots.first(where: { $0.uri == uri })?.contents else {
            self.violations.append("\(request) restores \(uri ?? "no snapshot"), which is in no store")
            return
        }
        if !data.restoreNames.insert(request).inserted { self.violations.append("the EtcdRestore \(request) ran again") }
        if source.timeline != data.timeline { self.violations.append("\(request) restored another cluster's \(uri ?? "")") }
        data.writes = source.writes
        self.memberData = data
        self.effects.insert(.restoreInPlace)
    }

    /// Adds the new snapshots of a store, and requires a reason for each one that is gone.
    /// - Parameter keepLast: Nil unless a cluster runs with this store.
    mutating func reconcile(store: Int, listed: [String], keepLast: Int?) {
        for uri in listed where !self.snapshots.contains(where: { $0.uri == uri }) {
            if let snapshot = self.attempts.removeValue(forKey: uri) {
                self.snapshots.append(snapshot)
            } else {
                self.violations.append("\(uri) is listed, but was never taken or had disappeared")
            }
        }
        let lineage = self.memberData?.lineage ?? []
        let known = self.snapshots.filter { $0.store == store }
        for (index, snapshot) in known.enumerated() where !listed.contains(snapshot.uri) {
            let isOwn = lineage.contains(snapshot.contents.timeline)
            let newer = known[(index + 1)...].filter { listed.contains($0.uri) && lineage.contains($0.contents.timeline) }
            if self.confirmedURIs.contains(snapshot.uri) {
                self.effects.insert(.removalByUser)
            } else if let keepLast, isOwn, newer.count >= keepLast {
                self.effects.insert(.removalByRetention)
            } else {
                self.violations.append(
                    "\(snapshot.uri) of timeline \(snapshot.contents.timeline) is gone; the cluster descends from \(lineage), "
                        + "has \(newer.count) newer snapshots there, and keeps \(keepLast ?? 0)")
            }
        }
        self.snapshots.removeAll { $0.store == store && !listed.contains($0.uri) }
    }
}
