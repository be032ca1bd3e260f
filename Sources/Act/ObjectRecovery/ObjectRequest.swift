package import KubernetesStorage
package import Platform
internal import Recovery

/// A question about the Kubernetes objects in a cluster's history, or a request to recover some. It is the body of
/// `POST …/etcdclusters/NAME/objects`. It names no backup location, so it can read only that cluster's own.
package struct ObjectRequest: Sendable, Hashable, Codable {
    /// The subcommands of `quorate objects`.
    package enum Verb: String, Sendable, Hashable, Codable {
        case changes, history, get, list, export, usage, undelete, revert, undo, reindex, records

        /// Whether it writes to the cluster once it is approved.
        package var writes: Bool { [.undelete, .revert, .undo].contains(self) }
    }

    /// An object in the request's namespace.
    package struct Name: Sendable, Hashable, Codable {
        package var resource: String
        package var name: String

        package init(resource: String, name: String) {
            self.resource = resource
            self.name = name
        }
    }

    static let maxLimit = 10_000
    static let maxSettleSeconds = 600
    private static let maxNames = 20

    package var verb: Verb
    /// kube-apiserver's `--etcd-prefix`.
    package var etcdPrefix = KeyLayout.defaultPrefix
    /// In any spelling that kubectl accepts. Without a name, it may be several with commas between them.
    package var resource: String?
    /// Nil means `default` for one object, and all namespaces otherwise.
    package var namespace: String?
    package var name: String?
    /// Further objects to undelete.
    package var moreObjects: [Name]?
    /// A label selector.
    package var selector: String?
    /// The name of a Helm release. ``namespace`` is then that of the release.
    package var release: String?
    /// Each is `TYPE`, `TYPE/NAME` or `NAMESPACE/TYPE/NAME`.
    package var excluded: [String]?

    /// The point in time to read or to recover.
    package var revision: Int64?
    package var time: Timestamp?
    package var isBeforeDelete = false
    /// The period to list, or in which to look for a deletion.
    package var since: Timestamp?
    package var until: Timestamp?
    /// The period by revision instead, with both ends.
    package var firstRevision: Int64?
    package var lastRevision: Int64?
    /// The number of rows of each list.
    package var limit = 50
    package var isDeletedOnly = false
    package var isForApply = false
    package var showsManagedFields = false
    package var showsSecrets = false
    /// See ``UndeletePlanner/possibleDependents``.
    package var includesEncrypted = false
    package var allowsUnusedKey = false
    /// Names from ``ObjectCheck/skippableNames``. It is optional because older clients do not send it.
    package var skippedChecks: [String]?
    /// For an undo: whether to remove the objects that the period created. Older clients send none of these three.
    package var removesCreated: Bool?
    /// The ID of the record to show, or to undo instead of a period.
    package var record: String?
    /// Whether the plan has a kubectl command for each edit.
    package var showsPatches: Bool?
    package var isApproved = false
    /// The ID of the plan that was approved; nil to approve any.
    package var plan: String?
    /// For how long recovered objects must stay.
    package var settleSeconds = 30

    package init(_ verb: Verb) {
        self.verb = verb
    }

    package var layout: KeyLayout { KeyLayout(prefix: self.etcdPrefix) }

    package var checks: ObjectChecks {
        ObjectChecks(skipping: (self.skippedChecks ?? []) + (self.allowsUnusedKey ? [ObjectCheck.encryptionName] : []))
    }

    var period: HistoryPeriod {
        HistoryPeriod(start: self.since, end: self.until, firstRevision: self.firstRevision, lastRevision: self.lastRevision)
    }

    /// Whether it selects objects by type or namespace, or excludes some.
    var isNarrowed: Bool { self.resource != nil || self.namespace != nil || self.excluded?.isEmpty == false }

    /// The objects that are named.
    package var names: [Name] {
        guard let resource, let name else { return [] }
        return [Name(resource: resource, name: name)] + (self.moreObjects ?? [])
    }

    /// Whether a type is named that is not built in.
    var namesCustomResource: Bool {
        let excluded = (self.excluded ?? []).map { $0.split(separator: "/") }.compactMap { $0.dropFirst($0.count / 3).first }
        let words = (self.resource?.split(separator: ",") ?? []) + excluded
        return (words.map(String.init) + self.names.map(\.resource)).contains { APIResource.builtIn(named: $0) == nil }
    }

    /// Nil for the point before the object's last deletion.
    package var target: RestoreTarget? {
        if let revision { return .revision(revision) }
        if let time { return .time(time) }
        return self.isBeforeDelete || self.verb == .undelete ? nil : .latest
    }

    /// What is wrong with the request, in the terms of the command line.
    package var problem: String? {
        let points = [self.revision != nil, self.time != nil, self.isBeforeDelete].count { $0 }
        if points > 1 { return "Give only one point in time." }
        if self.verb == .revert, points == 0 { return "Give --to-revision or --to-time. `objects history` lists the versions." }
        if [self.revision, self.firstRevision, self.lastRevision].contains(where: { $0 ?? 1 < 1 }) {
            return "A revision must be at least 1."
        }
        if let since, let until, until < since { return "--until is before --since." }
        if !(1...Self.maxLimit).contains(self.limit) { return "--limit must be from 1 to \(Self.maxLimit)." }
        if !(0...Self.maxSettleSeconds).contains(self.settleSeconds) { return "--settle must be at most 10m." }
        let words =
            [self.resource, self.namespace, self.release].compactMap(\.self) + self.names.flatMap { [$0.resource, $0.name] }
        if words.contains(where: { $0.isEmpty || $0.contains("/") }) {
            return "A type, namespace or name must not be empty, or contain a slash."
        }
        if let selector, LabelSelector(selector) == nil {
            return
                "--selector takes KEY=VALUE, KEY!=VALUE, KEY in (A,B), KEY notin (A,B), KEY or !KEY, with commas between them."
        }
        let exclusions = (self.excluded ?? []).map { $0.split(separator: "/", omittingEmptySubsequences: false) }
        if exclusions.contains(where: { $0.count > 3 || $0.contains("") }) {
            return "--exclude takes TYPE, TYPE/NAME or NAMESPACE/TYPE/NAME."
        }
        if self.resource?.split(separator: ",", omittingEmptySubsequences: false).contains("") == true {
            return "A type must not be empty."
        }
        if self.showsPatches == true {
            if ![.undo, .revert].contains(self.verb) { return "-o patch is only for `objects undo` and `objects revert`." }
            if self.isApproved { return "-o patch only prints commands. Leave out --approve, and run them." }
        }
        return self.problemOfVerb
    }

    private var problemOfVerb: String? {
        switch self.verb {
        case .changes, .usage, .reindex, .records: return nil
        case .list, .export: return self.isBeforeDelete && self.namespace == nil ? "--before-delete requires --namespace." : nil
        case .history, .get, .revert:
            return self.names.count == 1 ? nil : "Name one object as TYPE/NAME, such as deployment/web."
        case .undelete:
            return (1...Self.maxNames).contains(self.names.count)
                ? nil : "Name 1 to \(Self.maxNames) objects as TYPE/NAME, such as deployment/web. For more, use `objects undo`."
        case .undo where self.record != nil:
            let isAlone = self.period == HistoryPeriod() && self.selector == nil && self.release == nil && !self.isDeletedOnly
            return isAlone ? nil : "--record takes no period, and can be narrowed only by type, --namespace and --exclude."
        case .undo:
            if self.isDeletedOnly, self.removesCreated == true { return "Give either --deleted or --remove-created." }
            guard let firstRevision else {
                let isByTime = self.since != nil && self.lastRevision == nil
                return isByTime ? nil : "Give --since, or --since-revision. `objects changes` shows when the incident began."
            }
            if self.since != nil || self.until != nil { return "Give the period either by time or by revision." }
            return self.lastRevision ?? .max < firstRevision ? "--until-revision is before --since-revision." : nil
        }
    }

    /// The resources that a type can mean. A built-in one hides custom resources of the same name, as in kubectl.
    package static func resources(named word: String, among definitions: [ResourceDefinition]) -> [APIResource] {
        APIResource.builtIn(named: word).map { [$0] } ?? definitions.filter { $0.matches(word) }.map(\.resource)
    }

    package func key(of resource: APIResource, name: String) -> StorageKey {
        let isNamespaced = resource.isNamespaced ?? (self.namespace != nil)
        return self.layout.key(resource, namespace: isNamespaced ? self.namespace ?? "default" : "", name: name)
    }
}
