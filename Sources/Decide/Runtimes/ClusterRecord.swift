internal import FoundationEssentials

/// What a controller that lost its own memory needs to go on with a cluster. It lies in `cluster.json` in the cluster's
/// directory, beside the members, and in the cluster's backup store.
package struct ClusterRecord: Sendable, Hashable, Codable {
    /// `default/orders`
    package var cluster: String
    package var uid: String
    /// When a controller took the cluster over from one that was lost, in microseconds since 1970; 0 where none did. The
    /// controller with the latest term acts, and no other.
    package var term: Int64
    /// The object as the controller stores it: JSON.
    package var object: String
    /// Its certificate authorities and passwords as the controller stores them, encrypted; nil where there are none.
    package var authorities: String?
    /// Nil where its members are on no machines with agents.
    package var machines: MachinesRecord?
    /// The controller that wrote the record; nil in records of earlier versions.
    package var controller: ControllerIdentity?

    package init(cluster: String, uid: String, term: Int64, object: String, authorities: String?) {
        self.cluster = cluster
        self.uid = uid
        self.term = term
        self.object = object
        self.authorities = authorities
    }

    /// The name of its file.
    package static let fileName = "cluster.json"

    /// - Throws: What is wrong with the bytes.
    package init(file bytes: [UInt8]) throws {
        self = try JSONDecoder().decode(ClusterRecord.self, from: Data(bytes))
        // The next term is higher, and is a time too.
        guard (0..<1 << 60).contains(self.term) else {
            throw RuntimeError(.other, "\(Self.fileName) has the term \(self.term), which is not a time in microseconds")
        }
    }

    package var fileBytes: [UInt8] { sortedJSON(self, isIndented: true) + [UInt8(ascii: "\n")] }
}

/// What a new controller needs to call the agents of machines that had joined a lost one.
package struct MachinesRecord: Sendable, Hashable, Codable {
    /// Since when the cluster's record is as it is, in microseconds since 1970. A machine that was away has an earlier one.
    package var writtenAt: Int64
    /// The authority that agents and controllers know each other by, as the controller stores it: its key is encrypted.
    package var authority: String
    /// The machines, and the places of the cluster's members there, as the controller stores them: JSON.
    package var hosts: [String]
    package var places: [String]

    package init(writtenAt: Int64, authority: String, hosts: [String], places: [String]) {
        self.writtenAt = writtenAt
        self.authority = authority
        self.hosts = hosts
        self.places = places
    }
}

/// A record that was found.
package struct KeptRecord: Sendable, Hashable, Codable {
    package var record: ClusterRecord
    /// Its file: absolute, on another machine `HOST:/PATH`, or a URI.
    package var path: String
    /// The members that have a place beside it, and whether each one runs.
    package var members: [String: Bool]

    package init(record: ClusterRecord, path: String, members: [String: Bool] = [:]) {
        self.record = record
        self.path = path
        self.members = members
    }
}

/// Encodes a value that has no floating-point numbers. Keys are sorted, so equal values have equal bytes.
package func sortedJSON(_ value: some Encodable, isIndented: Bool = false) -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, isIndented ? .prettyPrinted : []]
    guard let data = try? encoder.encode(value) else { preconditionFailure("strings and integers have a JSON form") }
    return Array(data)
}
