package import Platform

/// What every resource carries, as Kubernetes names it.
package struct ObjectMeta: Sendable, Hashable {
    /// A DNS label: lower-case letters, digits and `-`, at most 63 characters.
    package var name: String
    package var namespace: String = "default"
    /// Given at creation, never reused.
    package var uid: String = ""
    /// The store's mod revision of the object, in decimal; filled in when read, never stored.
    package var resourceVersion: String = ""
    /// Rises by one whenever `spec` changes.
    package var generation: Int64 = 0
    package var creationTimestamp: Timestamp?
    /// Set when deletion was asked for; the object goes once its finalizers are done.
    package var deletionTimestamp: Timestamp?
    package var finalizers: [String] = []
    package var labels: [String: String] = [:]
    package var annotations: [String: String] = [:]
    /// Who applied or changed which fields, in Kubernetes' form; empty for objects that nobody applied on the server's side.
    package var managedFields: [Node] = []

    package init(name: String) {
        self.name = name
    }

    /// Of the finalizers, those that others than the controller added. Each holds the object until its owner removes it.
    package var foreignFinalizers: [String] { self.finalizers.filter { !$0.hasPrefix(controllerPrefix) } }
}

/// A resource with its type, name, desired and observed state.
package protocol Resource: Documented, Sendable {
    /// `EtcdCluster`
    static var kind: String { get }
    /// `etcdclusters`
    static var plural: String { get }
    /// `ec`
    static var shortName: String { get }
    var metadata: ObjectMeta { get set }
}

/// The group and version of every resource: `quorate.dev/v1alpha1`.
package let apiVersion = "quorate.dev/v1alpha1"

/// The current verdict on one aspect of a resource.
package struct Condition: Sendable, Hashable {
    package enum Status: String, Sendable, Hashable, CaseIterable {
        case `true` = "True"
        case `false` = "False"
        case unknown = "Unknown"
    }

    package var type: String
    package var status: Status
    package var reason: ConditionReason
    /// What a person should know or do.
    package var message: String
    package var observedGeneration: Int64
    package var lastTransitionTime: Timestamp

    package init(
        type: String, status: Status, reason: ConditionReason, message: String, observedGeneration: Int64,
        lastTransitionTime: Timestamp
    ) {
        self.type = type
        self.status = status
        self.reason = reason
        self.message = message
        self.observedGeneration = observedGeneration
        self.lastTransitionTime = lastTransitionTime
    }

    /// The conditions of a cluster that are True when all is well. The others are False then.
    private static let positive: Set<ConditionKind?> = [
        .ready, .available, .quorate, .allMembersReady, .allMembersUpdated, .backupReady, .backupVerified,
        .schedulesReady, .synced, .backupCopiesReady, .heartbeatSent, .standbyReady,
    ]

    /// Nil for a type that this version does not know.
    package var kind: ConditionKind? { ConditionKind.byType[self.type] }

    /// Whether it has the status that it has in a healthy cluster.
    package var isNormal: Bool { self.status == (Self.positive.contains(self.kind) ? .true : .false) }
}
