internal import Glibc
internal import Platform

/// The ports of this machine's members, as files in one directory that every controller of a user shares: the file's name
/// is the port, its text the member's directory and, after a line break, the uid of its cluster. A reservation whose member
/// has no place any more, or a place with other ports, is stale.
///
/// New reservations are made only under the lock of `lock` in that directory, held until the place that owns them is on
/// disk, so that no other controller mistakes a reservation in the making for a stale one.
struct PortRegistry: Sendable {
    let directory: String
    let range: ClosedRange<Int>
    let disk: any Disk

    /// Nil while another process holds it. Closing it releases the lock.
    func tryLock() throws(RuntimeError) -> (any DiskFile)? {
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.makeDirectory(self.directory)
        }
        try requireOwn(self.directory)
        return try RuntimeError.onDisk { () throws(DiskError) in
            let file = try self.disk.open(self.directory + "/lock", .create)
            guard try file.tryLock() else {
                try file.close()
                return nil
            }
            return file
        }
    }

    /// Two ports that no other place has and nobody listens on. Only under the lock.
    /// - Parameter preferred: Client ports to try first.
    func reserve(
        for member: MemberDirectory, of uid: String, host: String, preferring preferred: [Int]
    ) throws(RuntimeError) -> (client: Int, peer: Int) {
        let owner = Owner(member: member, uid: uid)
        for port in preferred where (1...65_535).contains(port) {
            guard try self.isFree(port), nobodyListens(on: port, host: host) else { continue }
            try self.write(port, owner)
            return (port, try self.reserveOne(for: owner, host: host, otherThan: preferred))
        }
        let client = try self.reserveOne(for: owner, host: host, otherThan: [])
        return (client, try self.reserveOne(for: owner, host: host, otherThan: [client]))
    }

    /// The ports that a spec asks for, if no other place has them and nobody listens on them. Only under the lock.
    func reserve(
        _ ports: MemberPorts, for member: MemberDirectory, of uid: String, host: String
    ) throws(RuntimeError) -> (client: Int, peer: Int) {
        for port in [ports.client, ports.peer] {
            if let holder = try self.holder(of: port, but: member) {
                throw RuntimeError(
                    .noPort, "port \(port) of spec.runtime.ports is in use by \(self.describe(holder)): choose other ports")
            }
            guard port <= 65_535, nobodyListens(on: port, host: host) else {
                throw RuntimeError(
                    .noPort,
                    "port \(port) of spec.runtime.ports is in use or not permitted on this host: free it, or choose others")
            }
        }
        for port in [ports.client, ports.peer] { try self.write(port, Owner(member: member, uid: uid)) }
        return (ports.client, ports.peer)
    }

    /// Puts back the reservations of a place that has none, as after the directory was emptied by a restart of the
    /// machine. Only under the lock.
    func renew(_ record: MemberRecord, of member: MemberDirectory) throws(RuntimeError) {
        let owner = Owner(record, member)
        for port in [record.clientPort, record.peerPort] {
            guard try self.owner(of: port) != owner, try self.holder(of: port, but: member) == nil else { continue }
            try self.write(port, owner)
        }
    }

    /// Refuses to start a member on ports that another cluster took while this one was deleted. Requests for the member would
    /// reach that cluster.
    func requireUnused(_ record: MemberRecord, of member: MemberDirectory) throws(RuntimeError) {
        for port in [record.clientPort, record.peerPort] {
            guard let holder = try? self.holder(of: port, but: member), let other = try? holder.record(on: self.disk),
                other.host == record.host, other.owner != record.owner
            else { continue }
            throw RuntimeError(
                .noPort,
                "port \(port) of \(record.name) is in use by \(self.describe(holder)): delete that cluster, or restore this "
                    + "one's backup under another name")
        }
    }

    /// Whether both of a place's reservations stand.
    func holds(_ record: MemberRecord, of member: MemberDirectory) throws(RuntimeError) -> Bool {
        let owners = [try self.owner(of: record.clientPort), try self.owner(of: record.peerPort)]
        return owners.allSatisfy { $0 == Owner(record, member) }
    }

    /// The place that a port is reserved for, if it has one.
    func place(at port: Int) throws(RuntimeError) -> MemberDirectory? { try self.owner(of: port)?.member }

    /// Gives up a place's reservations.
    func free(_ record: MemberRecord, of member: MemberDirectory) throws(RuntimeError) {
        for port in [record.clientPort, record.peerPort] {
            guard try self.owner(of: port) == Owner(record, member) else { continue }
            try RuntimeError.onDisk { () throws(DiskError) in try self.disk.removeTree(self.file(of: port)) }
        }
    }

    /// The directories of all clusters that have members on this machine, as far as the machine was not restarted since.
    func clusterDirectories() throws(RuntimeError) -> Set<String> {
        let names = try self.disk.names(in: self.directory)
        var directories: Set<String> = []
        for port in names.compactMap({ Int($0) }) {
            guard let member = try self.owner(of: port)?.member else { continue }
            directories.insert(Runtimes.directory(of: member.path))
        }
        return directories
    }

    /// Whom a port is reserved for.
    private struct Owner: Hashable {
        var member: MemberDirectory
        /// Empty in a reservation from before there were marks.
        var uid: String

        init(member: MemberDirectory, uid: String) {
            self.member = member
            self.uid = uid
        }

        init(_ record: MemberRecord, _ member: MemberDirectory) {
            self.init(member: member, uid: record.owner?.uid ?? "")
        }
    }

    private func reserveOne(for owner: Owner, host: String, otherThan taken: [Int]) throws(RuntimeError) -> Int {
        // Each member starts its search elsewhere. Otherwise a new member would get the port of one just removed, and that
        // one's clients would find the wrong cluster.
        let start = Int(truncatingIfNeeded: FNV1a.checksum(owner.member.path.utf8) % UInt64(self.range.count))
        for step in 0..<self.range.count {
            let port = self.range.lowerBound + (start + step) % self.range.count
            guard !taken.contains(port), try self.isFree(port), nobodyListens(on: port, host: host) else { continue }
            try self.write(port, owner)
            return port
        }
        throw RuntimeError(
            .noPort, "no port from \(self.range.lowerBound) to \(self.range.upperBound) is free for \(owner.member.path)")
    }

    /// The other member that has a port. The retained data of a deleted cluster does not count: its ports are only avoided
    /// where any port will do.
    private func holder(of port: Int, but member: MemberDirectory) throws(RuntimeError) -> MemberDirectory? {
        guard try !self.isFree(port, but: member), let holder = try self.place(at: port) else { return nil }
        if let owner = try? holder.record(on: self.disk)?.owner, owner.uid == nil { return nil }
        return holder
    }

    private func describe(_ holder: MemberDirectory) -> String {
        (try? holder.record(on: self.disk)?.owner).map { "cluster \($0.cluster) (\(holder.path))" } ?? holder.path
    }

    /// - Parameter member: Whose own reservation does not count.
    private func isFree(_ port: Int, but member: MemberDirectory? = nil) throws(RuntimeError) -> Bool {
        guard let owner = try self.owner(of: port)?.member, owner != member else { return true }
        // An unreadable reservation does not prove that the port is free.
        guard let record = try? owner.record(on: self.disk) else {
            return try RuntimeError.onDisk { () throws(DiskError) in try self.disk.stat(owner.placeFile) } == nil
        }
        return record.clientPort != port && record.peerPort != port
    }

    private func owner(of port: Int) throws(RuntimeError) -> Owner? {
        let text = try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.contents(of: self.file(of: port), limit: 8192)
        }
        let lines = (text ?? []).split(separator: UInt8(ascii: "\n"), maxSplits: 1).map { String(decoding: $0, as: UTF8.self) }
        // A reservation that names no place is void.
        guard let path = lines.first, path.hasPrefix("/"), !path.utf8.contains(0) else { return nil }
        return Owner(member: MemberDirectory(path: path), uid: lines.count > 1 ? lines[1] : "")
    }

    private func write(_ port: Int, _ owner: Owner) throws(RuntimeError) {
        try RuntimeError.onDisk { () throws(DiskError) in
            // Create the file anew, so that nothing is written through a link that someone put there.
            try self.disk.removeTree(self.file(of: port))
            let file = try self.disk.open(self.file(of: port), .createNew)
            try file.write(Array("\(owner.member.path)\n\(owner.uid)".utf8), at: 0)
            try file.close()
        }
    }

    private func file(of port: Int) -> String {
        "\(self.directory)/\(port)"
    }

    /// `$XDG_RUNTIME_DIR/quorate/ports`, or below `/tmp` where there is none.
    static func defaultDirectory(_ environment: [String: String]) -> String {
        if let runtime = environment["XDG_RUNTIME_DIR"], runtime.hasPrefix("/") { return runtime + "/quorate/ports" }
        return "/tmp/quorate-\(getuid())/ports"
    }
}

/// Refuses a directory that another user could have put there, as anybody may below `/tmp`, or can change: what stands in it
/// would decide which ports members get.
private func requireOwn(_ directory: String) throws(RuntimeError) {
    for path in [Runtimes.directory(of: directory), directory] {
        var info = stat()
        guard unsafe lstat(path, &info) == 0 else { throw RuntimeError(.disk, "\(path): lstat: \(systemError(errno))") }
        let isOwned = info.st_uid == getuid() || info.st_uid == 0
        let isClosed = info.st_mode & S_IWOTH == 0 || info.st_mode & S_ISVTX != 0
        if info.st_mode & S_IFMT == S_IFDIR, isOwned, isClosed { continue }
        throw RuntimeError(
            .refused,
            "\(path) is not owned by this user, so the ports recorded there cannot be trusted: remove it, or set "
                + "XDG_RUNTIME_DIR")
    }
}

/// Whether a server could listen on this port, on every address of the host's family.
private func nobodyListens(on port: Int, host: String) -> Bool {
    let isSix = host.contains(":")
    let descriptor = socket(isSix ? AF_INET6 : AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    // As etcd does: ports of connections that were just closed are free.
    var yes: Int32 = 1
    unsafe setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
    let number = in_port_t(truncatingIfNeeded: port).bigEndian
    if isSix {
        var address = sockaddr_in6()
        address.sin6_family = sa_family_t(AF_INET6)
        address.sin6_port = number
        return unsafe bindSucceeds(descriptor, &address)
    }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = number
    return unsafe bindSucceeds(descriptor, &address)
}

private func bindSucceeds<Address>(_ descriptor: Int32, _ address: UnsafeMutablePointer<Address>) -> Bool {
    let size = socklen_t(MemoryLayout<Address>.size)
    let raw = UnsafeRawPointer(address)
    return unsafe bind(descriptor, raw.assumingMemoryBound(to: sockaddr.self), size) == 0
}
