package import Platform

/// A machine on which an agent runs members for clusters.
package struct EtcdHost: Resource, Hashable, Fielded {
    package static let kind = "EtcdHost"
    package static let plural = "etcdhosts"
    package static let shortName = "eh"

    package var metadata: ObjectMeta
    package var spec: EtcdHostSpec
    package var status = EtcdHostStatus()

    package init(metadata: ObjectMeta, spec: EtcdHostSpec) {
        self.metadata = metadata
        self.spec = spec
    }

    /// In the words that Kubernetes has for nodes: `Ready,SchedulingDisabled`
    package var condition: String {
        let isOpen = !self.spec.unschedulable && !self.spec.drain
        return (self.status.ready ? "Ready" : "NotReady")
            + (self.metadata.deletionTimestamp != nil ? ",Deleting" : isOpen ? "" : ",SchedulingDisabled")
    }

    package static var blank: EtcdHost { EtcdHost(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        self.headerFields(&list)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The observed state of the host.")
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

/// How the controller reaches and uses a machine.
package struct EtcdHostSpec: Sendable, Hashable, Fielded {
    /// Where its agent listens: `10.0.0.11:7302`
    package var address: String
    /// Whether no new members are placed there.
    package var unschedulable = false
    /// Whether its members go to other machines.
    package var drain = false

    package init(address: String) {
        self.address = address
    }

    package static var blank: EtcdHostSpec { EtcdHostSpec(address: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "address", &self.address, .text, "The agent's address, as HOST:PORT. Set when the host joins.", .required)
        list.field("unschedulable", &self.unschedulable, .bool, "While true, no new members are placed on the host.")
        list.field("drain", &self.drain, .bool, "While true, its members are moved to other hosts, one at a time.")
    }
}

/// What the controller last saw of a machine.
package struct EtcdHostStatus: Sendable, Hashable, DefaultFielded {
    /// Whether its agent answers.
    package var ready = false
    /// Why it does not.
    package var message = ""
    /// When it last changed between the two.
    package var since: Timestamp?
    /// Members of all clusters.
    package var members = 0
    /// Bytes that are free where members keep their data.
    package var free: Int64 = 0
    /// The agent's.
    package var version = ""

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("ready", &self.ready, .bool, "Whether its agent responds.")
        list.field("message", &self.message, .text, "Why the agent does not respond.")
        list.field("since", &self.since, .timestamp, "When that last changed.")
        list.field("members", &self.members, .integer, "The number of members on the host, across all clusters.")
        list.field("free", &self.free, .quantity(0...Int64.max), "Free space for the members' data, in bytes.")
        list.field("version", &self.version, .text, "The version of the agent.")
    }
}
