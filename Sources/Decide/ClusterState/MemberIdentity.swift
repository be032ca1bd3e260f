package import EtcdWire
internal import Platform
package import Resources

extension StatusResponse {
    /// Whether another cluster answers at the port of a member of this one. Such an answer tells nothing of the member: it is
    /// neither lost nor a former one.
    /// - Parameters:
    ///   - known: The member as it was last seen.
    ///   - clusterID: The member's own, hexadecimal.
    package func isStranger(at known: MemberStatus?, of clusterID: String?, _ membership: ObservedMembership?) -> Bool {
        guard let clusterID, self.header.clusterID != 0, String(self.header.clusterID, radix: 16) != clusterID,
            let known, !known.id.isEmpty, known.state != .removing
        else { return false }
        return membership?.members.contains { String($0.id, radix: 16) == known.id } ?? true
    }
}

extension String {
    /// A URL without its scheme: members that change to TLS keep their port.
    package var address: Substring { URLParts.splitScheme(self).rest }

    /// Orders `orders-2` before `orders-10`.
    package func naturallyPrecedes(_ other: String) -> Bool {
        func split(_ name: String) -> (String, Int)? {
            guard let dash = name.lastIndex(of: "-"), let number = Int(name[name.index(after: dash)...]) else { return nil }
            return (String(name[..<dash]), number)
        }
        if let left = split(self), let right = split(other), left.0 == right.0 { return left.1 < right.1 }
        return self < other
    }
}

extension EtcdCluster {
    /// The cluster whose leader counts; nil for any, and 0 for none. After a restore, members of the cluster before may come
    /// back with their machines: they have a leader too, and of a later term.
    package func expectedClusterID(_ probes: [MemberProbe]) -> UInt64? {
        if let id = self.status.clusterID { return UInt64(id, radix: 16) }
        guard let operation = self.status.operation, operation.type == .restore else { return nil }
        return probes.first { $0.name == operation.member }?.status?.header.clusterID ?? 0
    }
}
