internal import Glibc
internal import Platform

// Members that somebody else started. They are taken over where they are: the place of such a member has a link to the data
// directory, so that its process is found by it as every other is, and the next start is like every start.

extension ProcessRuntime {
    package func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        var found: [FoundProcess] = []
        for pid in try ProcessTable.all() {
            if let process = try await self.look(at: pid, for: cluster)?.process { found.append(process) }
        }
        found += try await self.membersUnderUnits(of: cluster)
        try self.addClients(to: &found, for: cluster)
        return found.sorted { $0.pid < $1.pid }
    }

    /// Native members of this cluster that a unit runs by now, as after a release. Those of etcd are found like all others.
    private func membersUnderUnits(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        var (found, place): ([FoundProcess], RuntimeConfiguration) = ([], cluster)
        place.wantsClients = nil
        for member in try await self.members(of: place) where member.engine == .native {
            guard let pid = member.pid, case .unit(let unit)? = try await self.restarter(of: pid, isPlaced: true) else {
                continue
            }
            var process = FoundProcess(
                pid: pid, program: executable(of: "\(pid)") ?? EngineType.native.program, version: nil, name: member.place.name,
                dataDirectory: member.place.dataDirectory, clientURLs: [member.place.clientURL],
                peerURLs: [member.place.peerURL], unit: unit.name,
                obstacle: Restarter.unit(unit).obstacle(to: member.place.name))
            process.settings["listen-client-urls"] = member.place.clientURL
            process.clusterID = self.clusterID(member.place.dataDirectory)
            found.append(process)
        }
        return found
    }

    /// Nil for what is no etcd, or in somebody's care.
    private func look(
        at pid: Int32, for cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> (process: FoundProcess, command: FoundCommand)? {
        guard let command = try FoundCommand(pid), try ProcessTable.startTicks(of: pid) != nil,
            // In another network its addresses mean something else: it is of another machine, or of a container.
            readLink("/proc/\(pid)/ns/net") == readLink("/proc/self/ns/net") || command.isHidden
        else { return nil }
        let directory = command.visibleDirectory
        let clientURLs = command.urls("advertise-client-urls", "http://localhost:2379")
        let port = clientURLs.first.flatMap { HostAndPort(memberURL: $0)?.port }
        var isPlaced = false
        if let directory { isPlaced = try self.isPlaced(directory, port, for: cluster) }
        let restarter = try await self.restarter(of: pid, isPlaced: isPlaced)
        if isPlaced, restarter == nil { return nil }
        guard let user = try UnixUser(of: pid) else { return nil }
        var process = FoundProcess(
            pid: pid, program: executable(of: "\(pid)") ?? "etcd",
            version: directory == nil ? nil : await self.version(of: pid, as: user),
            name: command.name, dataDirectory: directory ?? command.dataDirectory, clientURLs: clientURLs,
            peerURLs: command.urls("initial-advertise-peer-urls", "http://localhost:2380"), arguments: command.arguments,
            environment: command.environment)
        process.settings = command.settings
        process.uid = user.uid
        process.successorUID = (directory == nil ? nil : user.ifSwitchable?.uid) ?? geteuid()
        if process.version != nil, isOurs(process.program) { self.remember(program: process.program) }
        if command.isHidden || command.unreadFile != nil { process.hasUnreadSettings = true }
        for name in process.settings.keys where name.hasSuffix("-file") {
            process.settings[name] = process.settings[name].map(command.absolute)
        }
        if let directory { process.clusterID = self.clusterID(directory) }
        if case .unit(let unit)? = restarter { process.unit = unit.name }
        process.obstacle = command.obstacle(visible: directory, restarter)
        if process.obstacle == nil { process.obstacle = try self.obstacle(in: process) }
        if process.obstacle == nil, command.settings["data-dir"]?.hasPrefix(UnixUser.workingDirectory) != true,
            let closed = user.ifSwitchable?.closedAncestor(of: process.dataDirectory)
        {
            process.obstacle =
                "uid \(user.uid) could not reach \(process.dataDirectory) after a restart: allow it to search \(closed)"
        }
        return (process, command)
    }

    /// Whether a data directory is in the place of a member, whichever cluster it is of, or a place points to it. What a
    /// deleted cluster left is in nobody's care.
    private func isPlaced(_ data: String, _ port: Int?, for cluster: RuntimeConfiguration) throws(RuntimeError) -> Bool {
        var places = try self.allPlaces(of: cluster).map(\.directory)
        if let port, let place = try self.registry?.place(at: port) { places.append(place) }
        for place in places where linkTarget(place.data) == data {
            if let record = try? place.record(on: self.disk), record.isKept { return true }
        }
        let own = MemberDirectory(path: Runtimes.directory(of: data))
        guard own.data == data, let record = try? own.record(on: self.disk) else { return false }
        return record.isKept
    }

    /// Any user can start a process named etcd, so its program gets no more privileges than the process has.
    private func version(of pid: Int32, as user: UnixUser) async -> String? {
        let program = "/proc/\(pid)/exe"
        guard let info = try? self.disk.stat(program) else { return nil }
        // The file stays the same whichever process runs it.
        let question = VersionQuestion(program: ProgramFile(path: "", info: info), arguments: ["--version"])
        if let version = self.versions[question] { return version }
        let result = try? await self.run(program, ["--version"], as: user.ifSwitchable, timeLimit: .seconds(10))
        let version = result.flatMap { $0.ending == .exited(0) ? EngineProgram.version(in: $0.output) : nil }
        self.versions[question] = version
        return version
    }

    /// What is in the way in the process itself.
    private func obstacle(in process: FoundProcess) throws(RuntimeError) -> String? {
        let addresses = (process.clientURLs + process.peerURLs).map { HostAndPort(memberURL: $0) }
        guard !process.clientURLs.isEmpty, !process.peerURLs.isEmpty, !addresses.contains(nil) else {
            return "\(process.name) has a URL without host and port: each should be like http://10.0.0.5:2379"
        }
        let names = try self.disk.names(in: process.dataDirectory + "/member/wal")
        return names.contains { $0.hasSuffix(".wal") } ? nil : "there is no data in \(process.dataDirectory)"
    }

    /// - Parameter isPlaced: Whether its place is a member's, so that it is a controller's to start.
    private func restarter(of pid: Int32, isPlaced: Bool) async throws(RuntimeError) -> Restarter? {
        func cgroups(_ process: String) throws(RuntimeError) -> String {
            String(decoding: try readFile("/proc/\(process)/cgroup"), as: UTF8.self)
        }
        let own = try cgroups("\(pid)")
        if let container = Restarter.container(cgroups: own), Restarter.container(cgroups: try cgroups("self")) == nil {
            return container
        }
        let parent = try ProcessTable.parent(of: pid)
        if var unit = ServiceUnit(cgroups: own) {
            let isKnown = await self.ask(&unit)
            // A service may begin with a script. What a controller started has the controller as its parent.
            let isMain = unit.mainProcess == pid || !isPlaced && parent != getpid() && unit.mainProcess == parent
            if isKnown ? isMain && (unit.startsAlone || unit.restarts) : !isPlaced { return .unit(unit) }
        }
        let name = String(decoding: try readFile("/proc/\(parent)/comm"), as: UTF8.self).filter { !$0.isNewline }
        return !isPlaced && Restarter.supervisors.contains(name) ? .supervisor(name) : nil
    }

    /// Whether systemd told of the unit.
    private func ask(_ unit: inout ServiceUnit) async -> Bool {
        let paths = (self.environment["PATH"] ?? "").split(separator: ":").map { "\($0)/systemctl" }
        guard let program = paths.first(where: { (try? self.disk.stat($0)) != .some(.none) }) else { return false }
        let question = (unit.isUsers ? ["--user"] : []) + ["show", "--property=\(ServiceUnit.properties)", unit.name]
        guard let result = try? await self.run(program, question, timeLimit: .seconds(5)), result.ending == .exited(0) else {
            return false
        }
        unit.read(result.output)
        return true
    }

    // MARK: Taking over

    package func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation {
        let directory = try cluster.memberDirectory(member)
        let found = try await self.look(at: process.pid, for: cluster)
        // One that was released has its place still, and may run under a unit by now.
        if let now = found?.process, now.dataDirectory == process.dataDirectory, let obstacle = now.obstacle {
            throw RuntimeError(.refused, obstacle)
        }
        if let record = try self.record(in: directory, of: cluster) { return try record.place(in: directory, of: process) }
        guard let registry = self.registry else { throw RuntimeError(.refused, "a pod has no process to adopt") }
        // It may have ended meanwhile, and another may have its number.
        guard let (now, command) = found, now.dataDirectory == process.dataDirectory, now.clusterID == process.clusterID
        else { throw RuntimeError(.refused, "\(process.name) has changed or exited since it was found: try again") }
        guard let client = now.clientURLs.first.flatMap({ HostAndPort(memberURL: $0) }),
            let peer = now.peerURLs.first.flatMap({ HostAndPort(memberURL: $0) })
        else { throw RuntimeError(.refused, "\(process.name) has no URL") }
        let taken = TakenMember(now, command)
        guard let user = try UnixUser(of: now.pid) else {
            throw RuntimeError(.refused, "\(process.name) has exited since it was found: try again")
        }

        let lock = try await self.lock(registry)
        // Another controller may have made the place while it held the lock.
        if let record = try self.record(in: directory, of: cluster) { return try record.place(in: directory, of: process) }
        try self.point(directory, to: now.dataDirectory)
        var record = MemberRecord(
            name: member, host: client.host, clientPort: client.port, peerPort: peer.port,
            created: self.clock.now().description, owner: cluster.owner)
        record.ran = true
        record.engineVersion = now.version
        record.security = taken.security
        record.taken = taken
        record.user = user.ifSwitchable
        try directory.write(record, on: self.disk)
        // The next look does it where this cannot.
        try? registry.renew(record, of: directory)
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
        return record.place(in: directory)
    }

    /// Gives a place the link to data that stays where it is. Whoever finds the link and no record goes on from there.
    private func point(_ directory: MemberDirectory, to data: String) throws(RuntimeError) {
        if readLink(directory.data) != nil, linkTarget(directory.data) == data { return }
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory.path) }
        guard try directory.isEmpty(on: self.disk), readLink(directory.data) == nil else {
            throw RuntimeError(.refused, "\(directory.data) holds other data: move \(directory.path) away")
        }
        try RuntimeError.onDisk { () throws(DiskError) in
            if try self.disk.stat(directory.data) != nil { try self.disk.remove(directory.data) }
            try self.disk.link(directory.data, to: data)
            try self.disk.syncDirectory(directory.path)
        }
    }

    private func lock(_ registry: PortRegistry) async throws(RuntimeError) -> any DiskFile {
        let deadline = self.clock.uptime() + .seconds(10)
        while true {
            if let lock = try registry.tryLock() { return lock }
            guard self.clock.uptime() < deadline else {
                throw RuntimeError(.noPort, "the port registry \(registry.directory) has been locked for 10 s")
            }
            try await self.pause(.milliseconds(5))
        }
    }
}

extension MemberRecord {
    /// Whether a cluster has it. One that was deleted and left its data has it no more.
    fileprivate var isKept: Bool { self.owner.map { $0.uid != nil } ?? true }

    /// Its place, if it is that of this very process.
    fileprivate func place(in directory: MemberDirectory, of process: FoundProcess) throws(RuntimeError) -> MemberLocation {
        guard self.taken?.dataDirectory == process.dataDirectory else {
            throw RuntimeError(.refused, "\(self.name) is already provisioned: \(process.name) needs another name")
        }
        return self.place(in: directory)
    }
}

extension HostAndPort {
    /// Of a member's URL. Nil for a URL without them, as of a local socket.
    init?(memberURL url: String) {
        let (scheme, rest) = URLParts.splitScheme(url)
        let (host, digits) = Self.split(rest.prefix { $0 != "/" })
        guard scheme == "http" || scheme == "https", !host.isEmpty, let port = digits.flatMap({ UInt16($0) }), port > 0 else {
            return nil
        }
        self.init(host: String(host), port: Int(port))
    }
}

extension FoundCommand {
    /// Why the process cannot be taken over, as far as its command line and its surroundings tell.
    /// - Parameter directory: Its data directory, if its files are this machine's.
    func obstacle(visible directory: String?, _ restarter: Restarter?) -> String? {
        if self.isHidden {
            return "the etcd process \(self.pid) belongs to another user: run Quorate there as root, or as that user"
        }
        if let file = self.unreadFile {
            return "\(file), the configuration file of the etcd process \(self.pid), is missing, unreadable or not valid "
                + "YAML: restore it"
        }
        if let restarter { return restarter.obstacle(to: self.name) }
        guard directory != nil else { return Restarter.container(isPod: false).obstacle(to: self.name) }
        if let log = self.settings["wal-dir"] {
            return "\(self.name) keeps its WAL separately, in \(log): replace the members one at a time instead, "
                + "without --in-place"
        }
        if self.settings["auto-tls"] == "true" || self.settings["peer-auto-tls"] == "true" {
            return "\(self.name) generates its own certificates (--auto-tls), which cannot be verified: give it "
                + "certificate files first"
        }
        if self.settings["client-cert-allowed-cn"] != nil {
            return
                "\(self.name) uses client-cert-allowed-cn, which has no flag: remove it from its configuration file first"
        }
        return nil
    }
}

/// Whether only root and this process's user can change what a program's path leads to.
func isOurs(_ program: String) -> Bool {
    var path = program
    for _ in 0..<2 {
        var info = stat()
        guard unsafe stat(path, &info) == 0, [0, geteuid()].contains(info.st_uid), info.st_mode & 0o022 == 0 else {
            return false
        }
        path = directory(of: path)
    }
    return true
}
