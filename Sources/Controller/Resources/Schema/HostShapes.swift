public import YAML

extension EtcdHost: Fielded {
    package static var blank: EtcdHost { EtcdHost(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", Self.kind)
        list.field("metadata", &self.metadata, .object, "The object's name, labels and annotations.", .required)
        list.field("spec", &self.spec, .object, "What the owner wants.", .required)
        list.observed("status", &self.status, .object, "How the machine is.")
    }

    public var document: Node { self.written }
    public init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdHostSpec: Fielded {
    package static var blank: EtcdHostSpec { EtcdHostSpec(address: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "address", &self.address, .text, "Where its agent listens, HOST:PORT. Written when the machine joins.", .required)
        list.field("unschedulable", &self.unschedulable, .bool, "While true, no new members are placed there.")
        list.field("drain", &self.drain, .bool, "While true, its members go to other machines, one at a time.")
    }
}

extension EtcdHostStatus: Fielded {
    package static var blank: EtcdHostStatus { EtcdHostStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("ready", &self.ready, .bool, "Whether its agent answers.")
        list.field("message", &self.message, .text, "Why the agent does not answer.")
        list.field("since", &self.since, .timestamp, "When that last changed.")
        list.field("members", &self.members, .integer, "Members of all clusters there.")
        list.field("free", &self.free, .quantity(0...Int64.max), "Room where members keep their data.")
        list.field("version", &self.version, .text, "The version of the agent.")
    }
}
