internal import FoundationEssentials
package import Runtimes
internal import StateStore

/// The last observed members of a cluster on one host, stored under `/quorate.dev/places/HOST/NAMESPACE.NAME`. It keeps them
/// known while the host is unreachable.
package struct MemberLocationsRecord: StoredObject {
    static let keyPrefix = "/quorate.dev/places/"

    struct Contents: Codable {
        var host: String
        var cluster: String
        var members: [MemberProcess]
    }

    var host: String
    /// `default.orders`
    var cluster: String
    var members: [MemberProcess] = []
    var modRevision: Int64 = 0

    var storeKey: String { "\(Self.keyPrefix)\(self.host)/\(self.cluster)" }

    init(host: String, cluster: String) {
        self.host = host
        self.cluster = cluster
    }

    init(stored value: [UInt8], modRevision: Int64) throws {
        let contents = try JSONDecoder().decode(Contents.self, from: Data(value))
        self.host = contents.host
        self.cluster = contents.cluster
        self.members = contents.members
        self.modRevision = modRevision
    }

    func storedBytes() -> [UInt8] { sortedJSON(Contents(host: self.host, cluster: self.cluster, members: self.members)) }

    /// The same places on a machine that has another name by now.
    func moved(to host: String) -> MemberLocationsRecord {
        var record = MemberLocationsRecord(host: host, cluster: self.cluster)
        record.members = self.members.map { member in
            var member = member
            member.place.host = host
            if let path = HostPath(member.place.dataDirectory)?.path {
                member.place.dataDirectory = "\(HostPath(host: host, path: path))"
            }
            return member
        }
        return record
    }

    /// What is worth a write to the store when it changes.
    package static func lasting(_ members: [MemberProcess]) -> [MemberProcess] {
        members.map { member in
            var member = member
            member.startedAt = nil
            member.lastOutput = nil
            member.ending = nil
            member.installed = nil
            member.clients = nil
            member.space = nil
            member.combinesPeerCAs = nil
            return member
        }
    }
}
