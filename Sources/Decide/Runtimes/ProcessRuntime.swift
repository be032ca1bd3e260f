internal import FoundationEssentials
internal import Glibc
package import Platform

/// Members as processes of this machine: etcd's, or `quorate member`.
///
/// Each member has a directory below the cluster's: `place.json` says what it was given, `data` is etcd's, `etcd.log` its
/// log. What was moved aside is in `removed`. Processes are started in a session of their own and outlive the controller.
/// They are found again by their data directory in `/proc`, never by a number that was written down, so there is no crash
/// of the controller after which one would be overlooked or started twice.
///
/// All file and process calls are made on a thread apart from the cooperative pool.
package actor ProcessRuntime: Runtime {
    /// What may be set; the defaults are right for a machine's controller.
    package struct Settings: Sendable {
        /// Where port reservations are kept, shared by all controllers of this machine. Nil for a directory below
        /// `$XDG_RUNTIME_DIR`, or `/tmp` where there is none.
        package var portDirectory: String?
        /// Where the only member listens, in a pod. Nil on machines, where each member gets ports that are free.
        package var listenAddresses: ListenAddresses?
        /// Below the kernel's range for outgoing connections (32768 to 60999).
        package var ports: ClosedRange<Int> = 20_000...32_000
        /// Bytes above which a member's log is rotated.
        var logLimit: Int64 = 16 << 20
        /// How many rotated logs are kept of each member.
        var logsKept = 5
        /// How long a start watches the new process, to notice one that ends at once. It returns sooner when it made data.
        var startWatch: Duration = .milliseconds(100)
        /// What members inherit, and where `PATH` is looked up.
        package var environment: [String: String] = ProcessInfo.processInfo.environment
        /// The program that native members run: a `quorate`, whatever its file's name. Nil for the one that this process runs.
        package var nativeProgram: String?
        /// The id of the cluster that a data directory is of, hexadecimal; nil where that cannot be told.
        package var clusterID: @Sendable (_ dataDirectory: String) -> String? = { _ in nil }
        /// Makes the data of a stopped member fit for another version of etcd, which is about to start on it. Returns why that
        /// cannot be; nil where it can.
        package var prepareData: @Sendable (_ dataDirectory: String, _ version: String) -> String? = { _, _ in nil }
        /// Finds out, without changing the data of a running member, whether ``prepareData`` would refuse it.
        package var checkData: @Sendable (_ dataDirectory: String, _ version: String) -> String? = { _, _ in nil }

        package init() {}
    }

    package nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    /// Where all process runtimes of a program do their work.
    private static let sharedThread = WorkerThread(named: "members")
    nonisolated let thread: WorkerThread
    let disk: any Disk
    let clock: any WallClock
    let environment: [String: String]
    /// Where the program of native members may be, in order of preference.
    let nativePrograms: [String]
    /// Nil where ``Settings/doors`` says the ports.
    let registry: PortRegistry?
    let clusterID: @Sendable (_ dataDirectory: String) -> String?
    let table = ProcessTable()
    let settings: Settings

    /// The versions that programs said.
    var versions: [VersionQuestion: String] = [:]
    /// The programs that members would be started with now, and whether two files of one size have the same bytes.
    var lookups: [EngineChoice: ProgramLookup] = [:]
    var comparisons: [[FileInfo]: Bool] = [:]
    /// The processes started from here that were not reaped yet, with their data directories.
    private var children: [Int32: String] = [:]
    /// The etcd binaries of adopted members, in the order in which they were seen.
    var takenPrograms: [String] = []
    /// How the last process on a data directory ended, of those started from here.
    private var endings: [String: Ending] = [:]
    /// The last known process on each data directory. It is checked before use.
    private var lastSeen: [String: Int32] = [:]
    /// Since when the process on a data directory runs, or for how long the last one did.
    private var runs: [String: Run] = [:]
    /// What was moved aside, by the cluster's uid and the path.
    var removedData: [String: [String: RemovedData]] = [:]
    /// What was last seen of members' disks, by the uptime.
    var spaces: [MemberDirectory: (seenAt: Duration, space: MemberSpace?)] = [:]
    /// The places whose port reservations are known to stand.
    var registered: Set<MemberDirectory> = []

    package init(disk: any Disk = RealDisk(), clock: any WallClock = SystemClock(), settings: Settings = Settings()) {
        self.init(disk: disk, clock: clock, settings: settings, thread: Self.sharedThread)
    }

    init(disk: any Disk, clock: any WallClock, settings: Settings, thread: WorkerThread) {
        self.disk = disk
        self.clock = clock
        self.settings = settings
        self.thread = thread
        self.environment = settings.environment
        // An upgrade may have removed the file, and put the new one elsewhere: what runs can still be run.
        self.nativePrograms = settings.nativeProgram.map { [$0] } ?? [executable(), "/proc/self/exe"].compactMap(\.self)
        self.clusterID = settings.clusterID
        self.registry =
            settings.listenAddresses == nil
            ? PortRegistry(
                directory: settings.portDirectory ?? PortRegistry.defaultDirectory(settings.environment),
                range: settings.ports, disk: disk) : nil
    }

    // MARK: - Looking

    package func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        var places: [(MemberDirectory, MemberRecord)] = []
        for (directory, record) in try self.allPlaces(of: cluster) {
            if case .foreign = try self.claim(of: cluster, on: record, in: directory) { continue }
            places.append((directory, record))
        }
        return try self.withClients(self.compare(self.inspect(places), with: cluster.engine), of: cluster)
    }

    package func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try self.requireTerm(of: cluster)
        var places: [(MemberDirectory, MemberRecord)] = []
        for (directory, record) in try self.allPlaces(of: cluster) {
            guard let record = try self.own(record, in: directory, of: cluster) else { continue }
            places.append((directory, record))
        }
        var members = try self.inspect(places)
        for (index, (directory, record)) in places.enumerated() {
            try self.note(members[index].data, record, in: directory)
            members[index].space = self.space(of: directory)
            let restores = RuntimeConfiguration.mergeRestores(record.completedRestores ?? [], cluster.completedRestores ?? [])
            // On a full disk, this is tried again at the next observation.
            if restores != record.completedRestores ?? [] {
                try? self.updateRecord(of: directory) { $0.completedRestores = restores }
                members[index].completedRestores = restores
            }
            // If the log cannot be rotated, as on a full disk, the member is still reported.
            try? self.log(of: directory).rotate()
            // The same holds for a port registry that cannot be written. The next provisioning reports that.
            try? self.renewPorts(of: directory, record)
        }
        return try self.withClients(self.compare(members, with: cluster.engine), of: cluster)
    }

    package func displaced(
        _ known: [MemberLocation], of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> [MemberProcess] {
        let found = try self.table.scan(for: Set(known.map(\.dataDirectory)))
        return known.compactMap { place in
            found[place.dataDirectory]?.first.map { process in
                MemberProcess(
                    place: place, pid: process.pid, startedAt: self.table.startTime(of: process), data: .lost,
                    tuning: self.table.tuning(of: process), engine: process.engine)
            }
        }
    }

    private func inspect(_ places: [(MemberDirectory, MemberRecord)]) throws(RuntimeError) -> [MemberProcess] {
        self.reap()
        let processes = try self.processes(on: places.map { $0.0.data })
        // One may have ended just now.
        self.reap()
        return try places.map { (directory, record) throws(RuntimeError) in
            try self.inspect(directory, record, processes[directory.data])
        }
    }

    /// Every place in a cluster's directory, whosever it is.
    func allPlaces(
        of cluster: RuntimeConfiguration
    ) throws(RuntimeError) -> [(directory: MemberDirectory, record: MemberRecord)] {
        let path = try cluster.directory()
        let names = try self.disk.names(in: path)
        var places: [(MemberDirectory, MemberRecord)] = []
        for name in names {
            guard let directory = try? cluster.memberDirectory(name), let record = try directory.record(on: self.disk)
            else { continue }
            self.remember(program: record.program ?? record.taken?.program)
            places.append((directory, record))
        }
        return places
    }

    /// Records the first time that there is data: when there is none any more, it is lost.
    private func note(_ data: DataState, _ record: MemberRecord, in directory: MemberDirectory) throws(RuntimeError) {
        if data == .present, !record.ran { try self.updateRecord(of: directory) { $0.ran = true } }
    }

    /// The state of a place now.
    private func inspect(
        _ directory: MemberDirectory, _ record: MemberRecord, _ process: ProcessIdentity?
    ) throws(RuntimeError) -> MemberProcess {
        let data = try directory.dataState(ran: record.ran, on: self.disk)
        var member = MemberProcess(
            place: record.place(in: directory), pid: process?.pid, startedAt: process.map { self.table.startTime(of: $0) },
            data: data, lastOutput: process == nil && !record.stopped ? self.lastOutput(of: directory) : nil,
            tuning: process.flatMap { self.table.tuning(of: $0) }, engine: process?.engine,
            // The origin of lost data no longer matters.
            origin: data == .present ? record.originReport : nil, security: record.security,
            certificates: record.certificates)
        member.lastTuning = record.lastStart?.options.tuning
        member.lastEngine = record.lastStart?.cluster.engine
        member.completedRestores = record.completedRestores
        if record.security != nil { member.combinesPeerCAs = true }
        if let taken = record.taken {
            member.isTakenOver = process?.isTakenOver
            (member.tuning, member.lastTuning) = (
                process?.isTakenOver == true ? taken.tuning : member.tuning, member.lastTuning ?? taken.tuning
            )
        }
        self.runs[directory.data] = self.run(of: process, after: self.runs[directory.data])
        if process == nil { member.ending = self.ending(of: directory, record) }
        return member
    }

    private func run(of process: ProcessIdentity?, after last: Run?) -> Run? {
        if let process { return .since(self.table.startTime(of: process)) }
        guard case .since(let start)? = last else { return last }
        return .ended(after: max(.zero, self.clock.now() - start))
    }

    /// See ``MemberProcess/ending``.
    private func ending(of directory: MemberDirectory, _ record: MemberRecord) -> MemberEnding? {
        let how = self.endings[directory.data]
        // Until a child is reaped, nobody knows how it ended.
        guard !record.stopped, record.ran || how != nil, !self.children.values.contains(directory.data) else { return nil }
        var ranFor: Duration?
        if case .ended(let duration)? = self.runs[directory.data] { ranFor = duration }
        return MemberEnding(how: how == .unknown ? nil : how?.description, ranFor: ranFor)
    }

    /// How it ended, when that is known, and what its log says of it. Nil when it never started.
    private func lastOutput(of directory: MemberDirectory) -> String? {
        let words = (try? self.log(of: directory).lastOutput()) ?? []
        let all = [self.endings[directory.data]?.description].compactMap { $0 } + words
        return all.isEmpty ? nil : all.joined(separator: "; ")
    }

    private func log(of directory: MemberDirectory) -> MemberLog {
        MemberLog(path: directory.log, limit: self.settings.logLimit, kept: self.settings.logsKept, disk: self.disk)
    }

    // MARK: - Processes

    /// The process on each data directory. Most are where they were last; `/proc` is searched only for the others.
    func processes(on directories: [String]) throws(RuntimeError) -> [String: ProcessIdentity] {
        var found: [String: ProcessIdentity] = [:]
        for directory in directories {
            guard let pid = self.lastSeen[directory] else { continue }
            found[directory] = try self.table.running(pid, on: directory)
        }
        let missing = Set(directories).subtracting(found.keys)
        for (directory, processes) in try self.table.scan(for: missing) { found[directory] = processes.first }
        for directory in directories { self.lastSeen[directory] = found[directory]?.pid }
        return found
    }

    /// Reaps children that have ended, so that none stays a zombie.
    func reap() {
        for (pid, directory) in self.children {
            guard let ending = Ending.reap(pid) else { continue }
            self.children[pid] = nil
            self.endings[directory] = ending
        }
    }

    package func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess {
        let directory = try cluster.memberDirectory(member)
        _ = try self.allPlaces(of: cluster)
        let engine = try await self.engine(for: cluster.engine)
        guard try self.record(in: directory, of: cluster) != nil else {
            throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
        }
        let lock = try await self.lock(directory)
        try await self.waitForChild(in: directory)
        // Nothing is awaited from here to the start, so that no other call comes between the check and the start. The lock
        // keeps other controllers out.
        guard var record = try self.look(at: directory, of: cluster) else {
            throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
        }
        if let process = try self.processes(on: [directory.data])[directory.data] {
            return try self.inspect(directory, record, process)
        }
        let data = try directory.dataState(ran: record.ran, on: self.disk)
        guard data != .lost else {
            throw RuntimeError(.refused, "\(member) lost its data, and can only rejoin as a new member")
        }
        guard try !directory.isLocked(on: self.disk) else {
            throw RuntimeError(.refused, "\(directory.data) is in use by a process that is not visible from here")
        }
        try self.registry?.requireUnused(record, of: directory)
        if data == .present, engine.type == .etcd, record.engineVersion != engine.version,
            let refusal = self.settings.prepareData(directory.data, engine.version)
        {
            throw RuntimeError(.refused, "\(member) is not started with etcd \(engine.version): \(refusal)")
        }
        try self.combinePeerAuthorities(of: options.security, in: directory, for: record.user?.ifSwitchable)
        record.ran = data == .present
        record.stopped = false
        record.engineVersion = engine.version
        record.security = options.security
        record.lastStart = .init(cluster: cluster, options: options)
        if try directory.record(on: self.disk) != record { try directory.write(record, on: self.disk) }

        let place = record.place(in: directory)
        var command = Command(
            program: engine.path,
            arguments: engine.subcommand
                + etcdArguments(place, options, engine, in: directory, at: self.settings.listenAddresses, as: record.taken),
            environment: memberEnvironment(self.environment, engine: engine), directory: directory.path,
            output: .file(directory.log))
        if let user = record.user?.ifSwitchable { try self.prepare(&command, in: directory, for: user) }
        let words = ([engine.path] + command.arguments).joined(separator: " ")
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.log(of: directory).rotate()
            try self.log(of: directory).announce(words, at: self.clock.now())
        }
        let pid = try command.spawn()
        self.children[pid] = directory.data
        self.endings[directory.data] = nil
        // Hold the lock until the process can be found, so that the next controller finds it.
        guard try await self.waitForChild(in: directory) else {
            try ProcessHandle(pid)?.signal(SIGKILL)
            throw RuntimeError(
                .startFailed,
                "\(engine.path) is running, but could not be found again: members of type Etcd must run under the name etcd")
        }
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
        return try await self.watchStart(in: directory, hadData: data == .present)
    }

    /// Waits until a child of this process is found or reaped. Neither works in its first moment, before it has a command line,
    /// nor in its last, while some of its threads still hold its files.
    /// - Returns: False if neither happened in time.
    @discardableResult
    private func waitForChild(in directory: MemberDirectory) async throws(RuntimeError) -> Bool {
        let deadline = self.clock.uptime() + .seconds(5)
        self.reap()
        while self.children.values.contains(directory.data), try self.processes(on: [directory.data]).isEmpty {
            guard self.clock.uptime() < deadline else { return false }
            try await self.pause(.milliseconds(1))
            self.reap()
        }
        return true
    }

    /// Watches a new process for a moment, to notice one that ends at once.
    private func watchStart(in directory: MemberDirectory, hadData: Bool) async throws(RuntimeError) -> MemberProcess {
        let deadline = self.clock.uptime() + self.settings.startWatch
        while true {
            try await self.waitForChild(in: directory)
            guard let record = try directory.record(on: self.disk) else {
                throw RuntimeError(.startFailed, "\(directory.path) was moved away")
            }
            let process = try self.processes(on: [directory.data])[directory.data]
            let member = try self.inspect(directory, record, process)
            try self.note(member.data, record, in: directory)
            guard process != nil else {
                throw RuntimeError(.startFailed, "\(record.name) exited immediately: \(member.lastOutput ?? "it was stopped")")
            }
            if !hadData && member.data == .present || self.clock.uptime() >= deadline { return member }
            try await self.pause(.milliseconds(10))
        }
    }

    package func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        let directory = try cluster.memberDirectory(member)
        let record = try self.record(in: directory, of: cluster)
        let processes = try self.table.scan(for: [directory.data])[directory.data] ?? []
        if grace > .zero, let record, !record.stopped {
            // This keeps an agent from restarting it, and silences its last words. A full disk must not prevent the stop.
            try? self.updateRecord(of: directory) { $0.stopped = true }
        }
        for process in processes { try await self.end(process, on: directory, grace: grace) }
        self.reap()
    }

    func end(_ process: ProcessIdentity, on directory: MemberDirectory, grace: Duration) async throws(RuntimeError) {
        // Open the process first and check it again, so that the signal reaches the process that was checked.
        guard let handle = try ProcessHandle(process.pid),
            try self.table.running(process.pid, on: directory.data) == process
        else { return }
        for (signal, timeout) in [(SIGTERM, grace), (SIGKILL, .seconds(10))] where timeout > .zero {
            try handle.signal(signal)
            let deadline = self.clock.uptime() + timeout
            while !handle.hasEnded && self.clock.uptime() < deadline { try await self.pause(.milliseconds(10)) }
            if handle.hasEnded { return }
        }
        throw RuntimeError(.other, "process \(process.pid) on \(directory.data) does not exit, even after SIGKILL")
    }

    func pause(_ duration: Duration) async throws(RuntimeError) {
        do {
            try await self.clock.sleep(for: duration)
        } catch {
            throw RuntimeError(.other, "cancelled")
        }
    }

    // MARK: - Ports

    /// Reserves the ports of a place again after the machine was restarted. Does nothing while another controller holds the
    /// registry: the next observation tries again.
    private func renewPorts(of directory: MemberDirectory, _ record: MemberRecord) throws(RuntimeError) {
        guard let registry = self.registry, !self.registered.contains(directory) else { return }
        if try !registry.holds(record, of: directory) {
            guard let lock = try registry.tryLock() else { return }
            try registry.renew(record, of: directory)
            try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
        }
        self.registered.insert(directory)
    }

    func forget(_ directory: MemberDirectory) {
        self.registered.remove(directory)
        self.endings[directory.data] = nil
        self.lastSeen[directory.data] = nil
        self.runs[directory.data] = nil
    }
}

/// The time that a process ran.
private enum Run {
    case since(Timestamp)
    case ended(after: Duration)
}
