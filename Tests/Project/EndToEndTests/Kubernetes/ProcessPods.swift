internal import FakeKubernetes
internal import Glibc
internal import KubernetesClient
internal import Platform
internal import Synchronization
internal import TestSupport

/// Runs the first container of each pod as a process, in a network namespace of its own, and looks after it as the kubelet
/// does. Claims are directories that outlive pods. A pod that is made anew has another address.
final class ProcessPods: PodHost {
    private struct Run {
        var machine: String
        var process: ChildProcess
        /// `orders-1.orders.default.svc`
        var host: String
        var care: Task<Void, Never>?
    }
    private struct State {
        var server: FakeKubernetes?
        /// Machines without a pod, the one that has waited longest first.
        var free: [String]
        /// By the pods' uids.
        var runs: [String: Run] = [:]
    }

    private let machines: Machines
    private let directory: String
    private let others: [String: String]
    private let state: Mutex<State>
    private let writing = Mutex(())

    /// - Parameters:
    ///   - names: Those of the machines that pods may have.
    ///   - others: What else has a name that pods find: addresses by name.
    init(on machines: Machines, _ names: [String], in directory: String, others: [String: String] = [:]) throws {
        (self.machines, self.directory, self.others) = (machines, directory, others)
        self.state = Mutex(State(free: names))
        try Files.makeDirectory("\(directory)/claims")
        try self.writeNames()
    }

    /// Pods start from now on.
    func serve(_ server: FakeKubernetes) { self.state.withLock { $0.server = server } }

    /// Ends all at once. No pod starts any more.
    func end() async {
        let runs = self.state.withLock { state in
            state.server = nil
            defer { state.runs = [:] }
            return state.runs.values
        }
        for run in runs {
            run.care?.cancel()
            await run.care?.value
            self.kill(run)
        }
    }

    // MARK: Names

    /// What machines have as `/etc/hosts`.
    var names: String { "\(self.directory)/hosts" }

    /// The addresses of pods, by name.
    var addresses: [String: String] {
        let runs = self.state.withLock { $0.runs.values }
        return Dictionary(runs.map { ($0.host, self.machines.address(of: $0.machine)) }) { first, _ in first }
    }

    private func writeNames() throws {
        // One after another, so that the last one has what is true.
        try self.writing.withLock { _ in try self.write(self.addresses.merging(self.others) { own, _ in own }) }
    }

    private func write(_ addresses: [String: String]) throws {
        let lines = ["127.0.0.1 localhost"] + addresses.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }
        // It is mounted: the file must stay the same one, and no reader may find it half written.
        let text = Array(lines.joined(separator: "\n").utf8)
        let bytes = text + [UInt8](repeating: UInt8(ascii: "\n"), count: 4096 - text.count)
        let file = unsafe open(self.names, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw TestSupportError("\(self.names): errno \(errno)") }
        defer { close(file) }
        guard unsafe pwrite(file, bytes, bytes.count, 0) == bytes.count else {
            throw TestSupportError("\(self.names): errno \(errno)")
        }
    }

    // MARK: Pods

    var isSlow: Bool { true }

    func start(_ pod: Node) async -> PodState {
        do {
            try await self.begin(pod)
            return .running(isReady: false)
        } catch {
            return .waiting("\(error)")
        }
    }

    private func begin(_ pod: Node) async throws {
        let uid = pod.text("metadata", "uid")
        let host = "\(pod.text("spec", "hostname")).\(pod.text("spec", "subdomain")).\(pod.text("metadata", "namespace")).svc"
        let begun = try self.state.withLock { state -> (FakeKubernetes, String)? in
            guard let server = state.server else { return nil }
            // A container that starts again has the pod's address.
            if let run = state.runs[uid] { return (server, run.machine) }
            guard !state.free.isEmpty else { throw TestSupportError("there is no machine without a pod") }
            return (server, state.free.removeFirst())
        }
        guard let (server, machine) = begun, let container = pod["spec"]?["containers"]?[0] else {
            throw TestSupportError("no pods start any more")
        }
        for initializer in pod["spec"]?.list("initContainers") ?? [] {
            let process = try self.launch(initializer, of: pod, on: machine, server)
            let status = try await poll(within: .seconds(120), "the init container exits") { process.status }
            guard status == 0 else { throw TestSupportError("Init:Error \(initializer.text("name"))") }
        }
        let process = try self.launch(container, of: pod, on: machine, server)
        try self.state.withLock { state in
            guard state.server != nil else { throw TestSupportError("no pods start any more") }
            let care = Task { await self.care(for: pod, container, process, on: machine, server) }
            state.runs[uid] = Run(machine: machine, process: process, host: host, care: care)
        }
        try self.writeNames()
    }

    private func launch(_ container: Node, of pod: Node, on machine: String, _ server: FakeKubernetes) throws -> ChildProcess {
        let security = pod["spec"]?["securityContext"]
        let user = (id: uid_t(security?["runAsUser"]?.int ?? 0), group: gid_t(security?["fsGroup"]?.int ?? 0))
        let environment = container.list("env").map { "\($0.text("name"))=\($0.text("value"))" }
        let words = (container.list("command") + container.list("args")).compactMap(\.string)
        return try ChildProcess(
            "/usr/sbin/ip",
            PodBox.command(
                on: self.machines.command(on: machine), names: self.names, user: "\(user.id):\(user.group)",
                mounts: try self.mounts(of: pod, container, server, user), environment + words),
            output: "\(self.directory)/\(pod.text("metadata", "name")).log")
    }

    /// Directories of this machine, by where the container has them.
    private func mounts(
        of pod: Node, _ container: Node, _ server: FakeKubernetes, _ user: (id: uid_t, group: gid_t)
    ) throws -> [String: String] {
        let namespace = pod.text("metadata", "namespace")
        var mounts: [String: String] = [:]
        for mount in container.list("volumeMounts") {
            let volume = pod["spec"]?.list("volumes").first { $0["name"] == mount["name"] }
            let path: String
            if let name = volume?["persistentVolumeClaim"]?["claimName"]?.string,
                let claim = server.object(.claim, namespace, name)
            {
                path = "\(self.directory)/claims/\(name)-\(claim.text("metadata", "uid"))"
                try Files.makeDirectory(path)
                guard unsafe chown(path, user.id, user.group) == 0 else { throw TestSupportError("\(path): errno \(errno)") }
            } else if volume?["emptyDir"] != nil {
                path = "\(self.directory)/empty/\(pod.text("metadata", "uid"))/\(mount.text("name"))"
                try Files.makeDirectory(path)
                guard unsafe chmod(path, 0o777) == 0 else { throw TestSupportError("\(path): errno \(errno)") }
            } else if let name = volume?["secret"]?["secretName"]?.string,
                let secret = server.object(.secret, namespace, name)
            {
                path = "\(self.directory)/secrets/\(pod.text("metadata", "uid"))/\(name)"
                try Files.makeDirectory(path)
                for entry in secret["data"]?.mapping?.entries ?? [] {
                    let bytes = Base64.decode((entry.value.string ?? "").utf8) ?? []
                    try Files.write(String(decoding: bytes, as: UTF8.self), to: "\(path)/\(entry.key)")
                }
            } else {
                throw TestSupportError("FailedMount \(mount.text("name"))")
            }
            mounts[mount.text("mountPath")] = path
        }
        return mounts
    }

    /// `SIGTERM`, and what is left after the grace period is killed.
    func stop(_ pod: Node) async {
        let uid = pod.text("metadata", "uid")
        guard let run = self.state.withLock({ $0.runs[uid] }) else { return }
        run.care?.cancel()
        await run.care?.value
        run.process.signal(SIGTERM)
        let grace = Duration.seconds(Int64(pod["spec"]?["terminationGracePeriodSeconds"]?.int ?? 30))
        _ = try? await poll(within: grace, "the pod ends") { run.process.status }
        self.kill(run)
        // After the test's end its machine is nobody's any more.
        self.state.withLock { if $0.runs.removeValue(forKey: uid) != nil { $0.free.append(run.machine) } }
        try? self.writeNames()
    }

    /// Nothing outlives the first process of a container.
    private func kill(_ run: Run) {
        try? self.machines.signal(run.machine, SIGKILL)
        run.process.killAndWait()
    }

    /// What the kubelet does while a container runs.
    private func care(
        for pod: Node, _ container: Node, _ process: ChildProcess, on machine: String, _ server: FakeKubernetes
    ) async {
        let address = self.machines.address(of: machine)
        var startup = PodProbe(container["startupProbe"], at: address)
        var liveness = PodProbe(container["livenessProbe"], at: address)
        var readiness = PodProbe(container["readinessProbe"], at: address)
        var isReady = false
        func report(_ state: PodState) async {
            await server.report(pod.text("metadata", "namespace"), pod.text("metadata", "name"), state)
        }
        while !Task.isCancelled {
            if let status = process.status {
                try? self.machines.signal(machine, SIGKILL)
                // As `waitpid` tells: the code is in the second byte, a signal in the first.
                return await report(.ended(code: Int(status & 0x7F == 0 ? status >> 8 & 0xFF : 128 + status & 0x7F)))
            }
            if startup != nil {
                let said = await startup?.ask()
                if said == true { startup = nil }
                if said == false { process.signal(SIGKILL) }
            } else {
                if await liveness?.ask() == false { process.signal(SIGKILL) }
                if let said = await readiness?.ask(), said != isReady, !Task.isCancelled {
                    isReady = said
                    await report(.running(isReady: said))
                }
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }
}

extension Node {
    /// A text that stands under keys inside each other; empty where there is none.
    fileprivate func text(_ path: String...) -> String { path.reduce(self as Node?) { $0?[$1] }?.string ?? "" }

    fileprivate func list(_ key: String) -> [Node] { self[key]?.sequence ?? [] }
}
