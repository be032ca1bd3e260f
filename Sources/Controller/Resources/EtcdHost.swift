public import Platform

/// A machine on which an agent runs members for clusters.
public struct EtcdHost: Resource, Hashable {
    public static let kind = "EtcdHost"
    public static let plural = "etcdhosts"
    public static let shortName = "eh"

    public var metadata: ObjectMeta
    public var spec: EtcdHostSpec
    public var status = EtcdHostStatus()

    public init(metadata: ObjectMeta, spec: EtcdHostSpec) {
        self.metadata = metadata
        self.spec = spec
    }

    /// In the words that Kubernetes has for nodes: `Ready,SchedulingDisabled`
    public var condition: String {
        let isOpen = !self.spec.unschedulable && !self.spec.drain
        return (self.status.ready ? "Ready" : "NotReady")
            + (self.metadata.deletionTimestamp != nil ? ",Deleting" : isOpen ? "" : ",SchedulingDisabled")
    }
}

/// How the controller reaches and uses a machine.
public struct EtcdHostSpec: Sendable, Hashable {
    /// Where its agent listens: `10.0.0.11:7302`
    public var address: String
    /// Whether no new members are placed there.
    public var unschedulable = false
    /// Whether its members go to other machines.
    public var drain = false

    public init(address: String) {
        self.address = address
    }
}

/// What the controller last saw of a machine.
public struct EtcdHostStatus: Sendable, Hashable {
    /// Whether its agent answers.
    public var ready = false
    /// Why it does not.
    public var message = ""
    /// When it last changed between the two.
    public var since: Timestamp?
    /// Members of all clusters.
    public var members = 0
    /// Bytes that are free where members keep their data.
    public var free: Int64 = 0
    /// The agent's.
    public var version = ""

    public init() {}
}
