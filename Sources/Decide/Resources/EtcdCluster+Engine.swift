package import Platform

extension Engine {
    /// The releases of etcd whose API and disk format the native engine can keep.
    static let nativeVersions = ["3.5", "3.6", "3.7"]

    /// Fills in the engine that the owner left out. An existing cluster keeps its engine where the version allows, so that no
    /// member changes engine unasked. A new cluster gets the standard one.
    package mutating func complete(from existing: Engine?) {
        if self.type != nil { return }
        let isNative = (existing?.kind ?? Self.standard) == .native
        self.type = isNative && Self.nativeVersions.contains(self.version) ? .native : .etcd
    }

    /// Whether this release is what the spec asks for: `3.5` means any `3.5.x`.
    package func isRelease(_ release: String) -> Bool {
        release.split(separator: ".").starts(with: self.version.split(separator: "."))
    }

    /// The native engine's version that is nearest to this one.
    package var nearestNativeVersion: String {
        Self.nativeVersions.contains("\(self.level)") ? "\(self.level)" : "3.5"
    }

    package var level: EtcdLevel { EtcdLevel(self.version) ?? EtcdLevel(3, 5) }

    /// The oldest release that members can go back to, as `etcdctl downgrade` has them do.
    private static let oldestReturn = EtcdLevel(3, 5)

    /// Why members of these releases cannot be moved to this engine; nil when they can. etcd moves one minor release at a time,
    /// up and down, and never from 3.5 to 3.4.
    package func refusal(of members: [MemberStatus]) -> String? {
        // A member that never answered has an empty version.
        let known = members.compactMap { member in EtcdLevel(member.version).map { (member: member, level: $0) } }
        guard let newest = known.max(by: { $0.level < $1.level }), let oldest = known.min(by: { $0.level < $1.level }) else {
            return nil
        }
        let wanted = self.level
        if wanted < newest.level {
            let runs = "\(newest.member.version) wrote, which \(newest.member.name) runs"
            if wanted < Self.oldestReturn { return "etcd \(self.version) cannot read what \(runs): stay on \(newest.level)" }
            if wanted < newest.level.previous {
                return "etcd downgrades one minor version at a time, and \(newest.member.name) runs "
                    + "\(newest.member.version): set \(newest.level.previous) first, and \(wanted) once every member "
                    + "runs that"
            }
        }
        if oldest.level.next < wanted {
            return "etcd upgrades one minor version at a time, and \(oldest.member.name) runs "
                + "\(oldest.member.version): set \(oldest.level.next) first, and \(wanted) once every member runs "
                + "that"
        }
        return self.patchRefusal(of: members)
    }

    /// The first patch releases that etcd's next minor release can follow on. Members of earlier ones may have promoted or
    /// removed members in their databases as they were before, and the next release believes those.
    private static let lastSteps = [EtcdLevel(3, 5): 26, EtcdLevel(3, 6): 11]

    private func patchRefusal(of members: [MemberStatus]) -> String? {
        guard self.kind == .etcd, let patch = Self.lastSteps[self.level.previous] else { return nil }
        let needed = "\(self.level.previous).\(patch)"
        let early = members.first { member in
            guard member.engine != EngineType.native.rawValue, EtcdLevel(member.version) == self.level.previous else {
                return false
            }
            return ReleaseVersion(member.version).map { $0.patch < patch } ?? false
        }
        return early.map {
            "upgrading to etcd \(self.level) requires \(needed) or later, and \($0.name) runs \($0.version): "
                + "install the latest \(self.level.previous) and set that version first"
        }
    }
}

extension EtcdCluster {
    /// Sets the engine of a cluster that adopts another and names none: it keeps running etcd. Once an adoption or the cluster
    /// has begun, ``Engine/complete(from:)`` keeps what it has.
    package mutating func completeAdoptedEngine(from existing: EtcdCluster?) {
        guard self.spec.engine.type == nil else { return }
        if let status = existing?.status, status.clusterID != nil || status.token != nil || status.adoption != nil { return }
        let (adopts, adopted) = (self.spec.bootstrap?.adopt != nil, existing?.spec.bootstrap?.adopt != nil)
        if adopts, !adopted {
            self.spec.engine.type = .etcd
        } else if adopted, !adopts, existing?.spec.runtime.kind == .pods, self.spec.runtime.kubernetes?.image == nil {
            // It no longer adopts anything, and the operator's image has no etcd.
            self.spec.engine.complete(from: nil)
        }
    }

    /// `Native 3.5`, and while members run another engine how many run this one: `Native 3.5 (1 of 3)`.
    package var engineDescription: String {
        if self.spec.external != nil {
            return (["External"] + Set(self.status.members.map(\.version)).subtracting([""]).sorted()).joined(separator: " ")
        }
        let engine = self.spec.engine
        let words = "\(engine.kind.rawValue) \(engine.version)"
        let known = self.status.members.filter { !$0.engine.isEmpty && !$0.version.isEmpty }
        let count = known.count { $0.engine == engine.kind.rawValue && engine.isRelease($0.version) }
        return count == known.count ? words : "\(words) (\(count) of \(known.count))"
    }
}
