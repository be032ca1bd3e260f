internal import CPlatform
internal import Glibc
internal import Platform

// Members of an adopted cluster keep its Unix user. The directories above a member's are root's alone, and stay so: the member
// reaches its files through its working directory, which it enters while it is still root.

extension ProcessRuntime {
    func remember(program: String?) {
        if let program, !self.takenPrograms.contains(program) { self.takenPrograms.append(program) }
    }

    /// The user and the etcd binary for a new member: those of the cluster's present or former members on this host, or else of
    /// an old member there.
    func inheritance(in cluster: RuntimeConfiguration) throws(RuntimeError) -> (user: UnixUser?, program: String?) {
        let removed = ((try? self.listRemoved(of: cluster))?.data ?? []).sorted { $0.movedAt > $1.movedAt }
        for directory in try self.allPlaces(of: cluster).map(\.directory) + removed.map({ MemberDirectory(path: $0.path) }) {
            guard let record = try? self.look(at: directory, of: cluster) else { continue }
            let program = record.program ?? record.taken?.program
            if record.user != nil || program != nil { return (record.user, program) }
        }
        guard let pid = try self.oldMember(of: cluster) else { return (nil, nil) }
        return (try UnixUser(of: pid)?.ifSwitchable, executable(of: "\(pid)").flatMap { isOurs($0) ? $0 : nil })
    }

    /// The process of an old member on this host, during an adoption. Its user gets the cluster's data, and anyone can copy a
    /// command line, so it must be the only one with a peer URL that the member list has and that is an address of this host.
    private func oldMember(of cluster: RuntimeConfiguration) throws(RuntimeError) -> Int32? {
        guard let urls = cluster.adoptedPeerURLs, let clusterID = cluster.clusterID else { return nil }
        var commands: [FoundCommand] = []
        for pid in try ProcessTable.all() {
            guard let command = try FoundCommand(pid), command.visibleDirectory.flatMap(self.clusterID) == clusterID
            else { continue }
            commands.append(command)
        }
        for address in urls.compactMap({ HostAndPort(memberURL: $0) }) {
            let matches = commands.filter { command in
                command.urls("initial-advertise-peer-urls", "http://localhost:2380")
                    .contains { HostAndPort(memberURL: $0) == address }
            }
            if matches.count == 1, isOwnAddress(address.host) { return matches[0].pid }
        }
        return nil
    }

    /// Makes a member's command run as a user, and gives that user the member's data.
    func prepare(_ command: inout Command, in directory: MemberDirectory, for user: UnixUser) throws(RuntimeError) {
        let target = linkTarget(directory.data)
        if target == nil { try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory.data) } }
        // A restore writes the data as root. In a directory that was adopted in place, only a change of version does.
        let data = target.map { $0 + "/member" } ?? directory.data
        let code = unsafe quorate_hand_over(data, user.uid, user.gid, target == nil ? 0 : 1)
        guard code == 0 else { throw RuntimeError(.disk, "\(data): chown to uid \(user.uid): \(systemError(code))") }
        for path in [directory.path, directory.certificates] {
            guard unsafe chmod(path, 0o711) == 0 || errno == ENOENT else {
                throw RuntimeError(.disk, "\(path): chmod: \(systemError(errno))")
            }
        }
        let own = MemberDirectory(path: UnixUser.workingDirectory)
        command.arguments = command.arguments.map { $0.replacing("=\(directory.certificates)/", with: "=\(own.certificates)/") }
        // The process is found by its first --data-dir, and etcd goes by the last.
        command.arguments.append("--data-dir=\(target ?? own.data)")
        if !command.arguments.contains(where: { $0.contains("=\(own.path)/") }) { command.directory = "/" }
        command.user = user
    }

    /// Replaces a file that a running member may read at any moment.
    /// - Parameter user: The member's; nil if it is that of this process.
    func replace(_ path: String, with text: String, for user: UnixUser?) throws(RuntimeError) {
        let written = user == nil ? path : path + ".new"
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.replace(written, with: Array(text.utf8)) }
        guard let user else { return }
        guard unsafe lchown(written, user.uid, user.gid) == 0 else {
            throw RuntimeError(.disk, "\(written): chown to uid \(user.uid): \(systemError(errno))")
        }
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.rename(written, to: path)
            try self.disk.syncDirectory(Runtimes.directory(of: path))
        }
    }
}

/// Whether a socket can be bound to an address of that name.
private func isOwnAddress(_ host: String) -> Bool {
    var hints = unsafe addrinfo()
    unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var list: UnsafeMutablePointer<addrinfo>? = nil
    guard unsafe getaddrinfo(host, nil, &hints, &list) == 0 else { return false }
    defer { unsafe freeaddrinfo(list) }
    var next = unsafe list
    while let entry = unsafe next?.pointee {
        let descriptor = unsafe socket(entry.ai_family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        if descriptor >= 0 {
            defer { close(descriptor) }
            if unsafe bind(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 { return true }
        }
        unsafe next = entry.ai_next
    }
    return false
}
