internal import EtcdWire
internal import KubernetesStorage
internal import Recovery

/// Applies the checks of `objects undelete` to the Kubernetes objects among the keys of a restore by prefix.
struct PrefixRestoreChecks: Sendable {
    /// How many values are held in memory at once.
    private static let pageSize = 64

    /// One for each API server whose objects are among the keys.
    private var planners: [KeyLayout: UndeletePlanner] = [:]
    /// The steps of the PersistentVolumes, by key. No other value is edited.
    private var volumes: [[UInt8]: UndeletePlanner.Step] = [:]
    /// Why keys must not be written, by key.
    private(set) var conflicts: [[UInt8]: String] = [:]
    private(set) var warnings: [String] = []

    /// Reads the missing objects and their parents from the earlier state. Blocks.
    mutating func add(_ found: Undeletion, earlier: Undeletion.EarlierState, checks: ObjectChecks) throws(RecoveryError) {
        var missing: [KeyLayout: [ObjectSummary]] = [:]
        var servers: Set<KeyLayout>?
        for start in stride(from: 0, to: found.missing.count, by: Self.pageSize) {
            let page = found.missing[start...].prefix(Self.pageSize)
            for (key, value) in zip(page, try found.values(of: page)) where key.key.first == UInt8(ascii: "/") {
                // A value that says nothing about itself is an object if an API server stores its objects under that prefix.
                let isOpaque = StoredFormat.all(of: value, in: .namespaces) == [.unrecognized]
                if isOpaque, servers == nil { servers = try Self.apiServers(in: earlier) }
                let server = isOpaque ? servers?.filter { $0.parse(key.key) != nil }.max { $0.root < $1.root } : nil
                guard let layout = server ?? KeyLayout(inferredFrom: key.key, value: value), let parsed = layout.parse(key.key)
                else { continue }
                var object = ObjectSummary(key: parsed, value: value)
                if server != nil {
                    object.isApplicationData = parsed.resource.kind == nil && parsed.definitionName == nil
                } else if isOpaque {
                    let isText = !value.contains(0) && String(validating: value, as: UTF8.self) != nil
                    object.isApplicationData = isText || !object.hasCheckedContent
                }
                missing[layout, default: []].append(object)
            }
        }
        for (layout, objects) in missing {
            let (own, isParent) = (Set(objects.map(\.key)), UndeletePlanner.isParent(ofAny: objects))
            let isWanted = { (key: [UInt8]) in layout.parse(key).map { isParent($0) && !own.contains($0) } == true }
            let state = try earlier(.matching(isWanted))
            var parents: [ObjectSummary] = []
            try state.read(Array(try state.rows(where: isWanted).values)) { stored in
                if let parent = ObjectSummary(stored, layout) { parents.append(parent) }
            }
            self.planners[layout] = UndeletePlanner(restoring: objects, parents: parents, checks: checks)
        }
    }

    private static func apiServers(in earlier: Undeletion.EarlierState) throws(RecoveryError) -> Set<KeyLayout> {
        let isWanted = { (key: [UInt8]) in KeyLayout(systemNamespace: key) != nil }
        return Set(try earlier(.matching(isWanted)).rows(where: isWanted).keys.compactMap { KeyLayout(systemNamespace: $0) })
    }

    /// Reads the running cluster, and sets ``conflicts`` and ``warnings``.
    mutating func check(against client: any KeyValueClient) async throws(EtcdError) {
        for (layout, planner) in self.planners {
            let current = try await LiveObjects(client, layout).refreshed(
                CurrentObjects(), keys: planner.scope.map(\.key), lookups: planner.lookups)
            let steps = planner.steps(given: current)
            for var step in steps {
                let key = step.object.key
                if case .blocked(let reason) = step.decision { self.conflicts[key.bytes] = reason }
                guard key.resource.kind == "PersistentVolume" else { continue }
                // A volume that exists now is written only if it is deleted again first.
                step.retainsVolume = true
                self.volumes[key.bytes] = step
            }
            self.warnings += current.warnings(onUndeleting: steps)
        }
    }

    /// The value to write for a key that is not held back.
    func value(of key: [UInt8], earlier: [UInt8]) throws(RecoveryError) -> [UInt8] {
        try self.volumes[key]?.checkedValue(earlier: earlier, current: nil) ?? earlier
    }
}

extension UndeletePlanner.Step {
    /// Like ``value(earlier:current:)``, with an error that names the object.
    func checkedValue(earlier: [UInt8], current: [UInt8]?) throws(RecoveryError) -> [UInt8] {
        do {
            return try self.value(earlier: earlier, current: current)
        } catch {
            throw RecoveryError(.refused, "", "\(self.object.key.argument) and what follows it were not written: \(error)")
        }
    }
}
