internal import Glibc
internal import Platform

/// Who is connected to members, as their machines tell: `ADDRESS:PORT` each.
package enum ConnectedClients {
    /// This process's own ends of its connections, in the same form.
    package static var ownConnections: Set<String> {
        ConnectionTable.current.ends(of: sockets(of: getpid()) ?? [])
    }

    /// The addresses alone, each once, sorted.
    /// - Parameter others: Connections that do not count.
    package static func addresses(_ clients: [String], besides others: Set<String> = []) -> [String] {
        let addresses = clients.filter { !others.contains($0) }.map { HostAndPort.host(of: $0) }
        return Set(addresses).sorted()
    }
}

extension ProcessRuntime {
    /// Says who is connected to processes that were found, where the cluster's controller wants to know.
    func addClients(to found: inout [FoundProcess], for cluster: RuntimeConfiguration) throws(RuntimeError) {
        guard cluster.wantsClients == true, !found.isEmpty else { return }
        let (table, programs) = (ConnectionTable.current, try Self.ownSockets())
        for index in found.indices {
            let process = found[index]
            let listening = process.settings["listen-client-urls"] ?? "http://localhost:2379"
            let ports = listening.split(separator: ",").compactMap { url in
                HostAndPort(memberURL: String(url.drop { $0 == " " }.prefix { $0 != " " }))?.port
            }
            found[index].clients = table.clients(
                of: Set(ports), besides: sockets(of: process.pid).map { $0.union(programs) },
                at: Self.address(in: process.clientURLs + process.peerURLs))
        }
    }

    /// The same for members of ours.
    func withClients(_ members: [MemberProcess], of cluster: RuntimeConfiguration) throws(RuntimeError) -> [MemberProcess] {
        guard cluster.wantsClients == true, members.contains(where: { $0.pid != nil }) else { return members }
        let (table, programs) = (ConnectionTable.current, try Self.ownSockets())
        return members.map { member in
            guard let pid = member.pid, let port = HostAndPort(memberURL: member.place.clientURL)?.port else { return member }
            var member = member
            member.clients = table.clients(
                of: [port], besides: sockets(of: pid).map { $0.union(programs) },
                at: Self.address(in: [member.place.clientURL, member.place.peerURL]))
            return member
        }
    }

    /// What others call this machine: the first address in a member's URLs that does not mean another one to each who reads it.
    private static func address(in urls: [String]) -> String? {
        urls.lazy.compactMap { HostAndPort(memberURL: $0)?.host }.first { host in
            let isAddress = host.contains(":") || host.allSatisfy { $0.isNumber || $0 == "." }
            return isAddress && !meansThisMachine(host)
        }
    }

    /// Those of this process, and of controllers and agents on this machine: they look after members, and do not use them.
    private static func ownSockets() throws(RuntimeError) -> Set<UInt64> {
        var own = sockets(of: getpid()) ?? []
        for pid in try ProcessTable.all() {
            // The file may have a version in its name, as `quorate-1.2`.
            let program = executable(of: "\(pid)")?.split(separator: "/").last ?? ""
            if program.hasPrefix("quorate") { own.formUnion(sockets(of: pid) ?? []) }
        }
        return own
    }
}

/// The numbers of the sockets that a process has open; nil where they are not to be seen.
private func sockets(of pid: Int32) -> Set<UInt64>? {
    let directory = "/proc/\(pid)/fd"
    guard let names = try? RealDisk().list(directory) else { return nil }
    let links = names.compactMap { readLink("\(directory)/\($0)") }
    // `socket:[4711]`
    return Set(links.filter { $0.hasPrefix("socket:[") }.compactMap { UInt64($0.dropFirst(8).dropLast()) })
}
