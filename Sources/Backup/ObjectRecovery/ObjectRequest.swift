package import Domain
package import KubernetesStorage
package import Platform

/// A question about the Kubernetes objects in a cluster's history, or a request to recover some. It is the body of
/// `POST …/etcdclusters/NAME/objects`. It names no backup location, so it can read only that cluster's own.
package struct ObjectRequest: Sendable, Hashable, Codable {
    /// The subcommands of `quorate objects`.
    package enum Verb: String, Sendable, Hashable, Codable {
        case changes, history, get, usage, undelete, revert
    }

    package static let maxLimit = 10_000
    package static let maxSettleSeconds = 600

    package var verb: Verb
    /// kube-apiserver's `--etcd-prefix`.
    package var etcdPrefix = KeyLayout.defaultPrefix
    /// In any spelling that kubectl accepts.
    package var resource: String?
    /// Nil means `default` for one object, and all namespaces otherwise.
    package var namespace: String?
    package var name: String?
    /// The point in time to read or to recover.
    package var revision: Int64?
    package var time: Timestamp?
    package var isBeforeDelete = false
    /// The period to list, or in which to look for a deletion.
    package var since: Timestamp?
    package var until: Timestamp?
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
        if let revision, revision < 1 { return "A revision must be at least 1." }
        if let since, let until, until < since { return "--until is before --since." }
        if !(1...Self.maxLimit).contains(self.limit) { return "--limit must be from 1 to \(Self.maxLimit)." }
        if !(0...Self.maxSettleSeconds).contains(self.settleSeconds) { return "--settle must be at most 10m." }
        if [self.resource, self.namespace, self.name].contains(where: { $0 == "" || $0?.contains("/") == true }) {
            return "A type, namespace or name must not be empty, or contain a slash."
        }
        let isList = [.changes, .usage].contains(self.verb)
        return isList || self.resource != nil && self.name != nil
            ? nil : "Name one object as TYPE/NAME, such as deployment/web."
    }

    /// The resources that ``resource`` can mean. A built-in one hides custom resources of the same name, as in kubectl.
    package func resources(among definitions: [ResourceDefinition]) -> [APIResource] {
        guard let word = self.resource else { return [] }
        return APIResource.builtIn(named: word).map { [$0] } ?? definitions.filter { $0.matches(word) }.map(\.resource)
    }

    package func key(of resource: APIResource) -> StorageKey {
        let isNamespaced = resource.isNamespaced ?? (self.namespace != nil)
        return self.layout.key(resource, namespace: isNamespaced ? self.namespace ?? "default" : "", name: self.name ?? "")
    }
}
