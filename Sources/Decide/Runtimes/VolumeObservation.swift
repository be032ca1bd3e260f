/// The observed state of the PVCs and storage classes of a cluster's members.
package struct VolumeObservation: Sendable, Hashable {
    /// Claims that do not become what the spec asks for, by name.
    package var waiting: [WaitingClaim] = []
    /// Why Kubernetes did not accept the last change to the client Service.
    package var clientServiceFailure: String?
    /// Why Kubernetes did not accept `additionalMetadata` on an existing object.
    package var metadataFailure: String?
    /// At most one for each member.
    package var pendingContainers: [PendingContainer] = []
    /// The members that the client Service does not use yet: their pod is not ready, or not labelled as a voter.
    package var membersOutOfService: [String] = []
    /// The storage classes of the claims, by name; nil while they are not known.
    package var classes: [VolumeClass]?
    /// The volumes of the controller's own pod; nil where it runs in none.
    package var controllerMounts: Mounts?
    /// PVCs whose volume is still smaller than the spec requires, and whose expansion was not refused.
    package var resizing: [WaitingClaim] = []
    /// The members whose PVC is not in the storage class that the spec names, and why they cannot be replaced now.
    package var otherClassMembers: [String] = []
    package var classObstacle: WaitingClaim?
    /// The members whose next pod could run on no node that has their volume.
    package var strandedMembers: [String] = []
    /// Those of them whose node the spec excludes.
    package var misplacedMembers: [String] = []
    /// The members whose volume is local to a node that no longer exists.
    package var membersWithoutNode: [String] = []
    /// The members whose pod exists, but does not run.
    package var pendingPods: [String] = []
    /// The members whose pod has a container that the kubelet has tried to run, and could not.
    package var failingPods: [String] = []
    /// The members that last worked in another pod than the one that the spec requires.
    package var membersWithPreviousPod: [String] = []
    /// For a drill's deleted copy: its PersistentVolumes that are not known to be gone.
    package var remainingVolumes: [String] = []

    package init() {}
}

/// The volumes of a container.
package struct Mounts: Sendable, Hashable {
    /// Whether each outlives the pod, by its mount path.
    private let durability: [String: Bool]

    package init(_ durability: [String: Bool]) { self.durability = durability }

    /// Whether what is written at an absolute path outlives the pod.
    package func isDurable(_ path: String) -> Bool {
        self.durability.filter { "\(path)/".hasPrefix("\($0.key)/") }.max { $0.key.count < $1.key.count }?.value ?? false
    }
}

/// A claim that a person has to do something about.
package struct WaitingClaim: Sendable, Hashable {
    package enum Request: String, Sendable, Hashable, CaseIterable {
        /// To have a volume at all.
        case volume = "Bind claims"
        /// To have another size. Its member runs on meanwhile.
        case size = "Resize claims"
    }

    package var name: String
    package var wish: Request
    /// Why it waits, with the server's own words where there are any.
    package var reason: String
    /// When it goes on.
    package var remedy: String

    package init(_ name: String, _ request: Request, reason: String, remedy: String) {
        self.name = name
        self.wish = request
        self.reason = reason
        self.remedy = remedy
    }
}

/// How a storage class treats volumes, as far as people regret it.
package struct VolumeClass: Sendable, Hashable {
    package var name: String
    /// Whether a volume is deleted with its claim.
    package var deletesVolumes: Bool
    /// Whether volumes are made before pods have nodes, and there are several zones to make them in.
    package var ignoresZones: Bool

    package init(name: String, deletesVolumes: Bool, ignoresZones: Bool) {
        self.name = name
        self.deletesVolumes = deletesVolumes
        self.ignoresZones = ignoresZones
    }
}

/// A sidecar or init container of a member's pod for which a rolling restart must wait.
package struct PendingContainer: Sendable, Hashable {
    /// In order of severity.
    package enum State: Sendable, Hashable, Comparable {
        /// Ready, but too briefly to rule out a crash at startup.
        case justStarted
        /// Ready again, shortly after it exited.
        case restarted
        case notReady
        /// The kubelet has tried to run it, and is backing off.
        case failing
    }

    package var member: String
    package var name: String
    package var state: State
    /// For example, `the sidecar proxy of orders-1 is not ready`.
    package var reason: String

    package init(member: String, name: String, state: State, reason: String) {
        self.member = member
        self.name = name
        self.state = state
        self.reason = reason
    }
}
