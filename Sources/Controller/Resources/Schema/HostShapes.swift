public import YAML

extension EtcdHost: Fielded {
    package static var blank: EtcdHost { EtcdHost(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", Self.kind)
        list.field("metadata", &self.metadata, .object, "The object's name, labels and annotations.", .required)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The observed state of the host.")
    }

    public var document: Node { self.written }
    public init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdHostSpec: Fielded {
    package static var blank: EtcdHostSpec { EtcdHostSpec(address: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "address", &self.address, .text, "The agent's address, as HOST:PORT. Set when the host joins.", .required)
        list.field("unschedulable", &self.unschedulable, .bool, "While true, no new members are placed on the host.")
        list.field("drain", &self.drain, .bool, "While true, its members are moved to other hosts, one at a time.")
    }
}

extension EtcdHostStatus: Fielded {
    package static var blank: EtcdHostStatus { EtcdHostStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("ready", &self.ready, .bool, "Whether its agent responds.")
        list.field("message", &self.message, .text, "Why the agent does not respond.")
        list.field("since", &self.since, .timestamp, "When that last changed.")
        list.field("members", &self.members, .integer, "The number of members on the host, across all clusters.")
        list.field("free", &self.free, .quantity(0...Int64.max), "Free space for the members' data, in bytes.")
        list.field("version", &self.version, .text, "The version of the agent.")
    }
}
