internal import Platform
internal import Runtimes
internal import Testing

@testable internal import Agents

@Suite("Where a cluster's members run")
struct ChosenRuntimeTests {
    private static func cluster(_ kind: RuntimeKind) -> RuntimeConfiguration {
        var cluster = RuntimeConfiguration(
            name: "orders", dataDirectory: "/orders", host: "127.0.0.1",
            engine: EngineChoice(type: .native, version: "3.5", binaryDirectory: nil))
        cluster.usesHosts = kind == .hosts
        if kind == .pods { cluster.pods = PodConfiguration(image: "quorate:1", storageSize: 1 << 30) }
        return cluster
    }

    @Test("Each cluster's calls go to the runtime of its kind", arguments: RuntimeKind.allCases)
    func choice(_ kind: RuntimeKind) async throws {
        let cluster = Self.cluster(kind)
        #expect(cluster.runtime == kind)
        let runtime = ChosenRuntime(
            processes: NamedRuntime(name: "processes"), hosts: NamedRuntime(name: "hosts"), pods: NamedRuntime(name: "pods"))
        #expect(try await runtime.strangers(of: cluster) == [kind.rawValue])
        #expect(await runtime.hosts(for: cluster).map(\.name) == [kind.rawValue])
        #expect(try await runtime.retire("orders-1", of: cluster, label: "x") == kind.rawValue)
        let request = try await runtime.needsData("orders-1", of: cluster, from: DataOrigin(source: "x", token: "t"))
        #expect(request?.directory == kind.rawValue)
        #expect(runtime.clientNames(of: "orders-1", of: cluster) == [kind.rawValue])
    }

    @Test("Agents are not told what pods are like")
    func request() {
        let request = AgentRequest(term: 1, cluster: Self.cluster(.pods), call: .members)
        #expect(request.cluster?.name == "orders" && request.cluster?.pods == nil)
    }

    @Test("A controller without Kubernetes says that it cannot reach pods, and leaves them alone")
    func withoutPods() async throws {
        let own = NamedRuntime(name: "own")
        let runtime = ChosenRuntime(processes: own, hosts: own, pods: nil)
        let cluster = Self.cluster(.pods)
        let error = await #expect(throws: RuntimeError.self) { try await runtime.members(of: cluster) }
        #expect(error?.code == .refused && error?.message.contains("--kubernetes") == true)
        #expect(await runtime.hosts(for: cluster).isEmpty)
        #expect(await runtime.removed(of: cluster) == nil)
    }

    @Test("A path is read by the first that has its name, and never written")
    func files() throws {
        let own = SimulatedDisk(seed: 1)
        try own.makeDirectory("/own")
        try own.replace("/own/file", with: Array("mine".utf8))
        let disk = HostsDisk(own: own, remote: [OneFile(host: "b", text: "of b"), OneFile(host: "orders-1", text: "of a pod")])
        #expect(try disk.contents(of: "/own/file") == Array("mine".utf8))
        #expect(try disk.contents(of: "b:/file") == Array("of b".utf8))
        #expect(try disk.contents(of: "orders-1:/file") == Array("of a pod".utf8))
        let error = #expect(throws: DiskError.self) { try disk.stat("c:/file") }
        #expect(error?.reason.contains("c") == true)
        #expect(throws: DiskError.self) { try disk.remove("b:/file") }
    }
}

/// Has one file, `/file`.
private struct OneFile: RemoteFiles {
    var host: String
    var text: String

    func has(_ host: String) -> Bool { host == self.host }
    func list(_ place: HostPath) throws(DiskError) -> [String] { ["file"] }
    func stat(_ place: HostPath) throws(DiskError) -> FileInfo? {
        FileInfo(isDirectory: false, size: Int64(self.text.utf8.count), modified: Timestamp(seconds: 0))
    }
    func read(_ place: HostPath, at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        Array(self.text.utf8.dropFirst(Int(offset)).prefix(count))
    }
}

/// Answers with its name, and does nothing.
private struct NamedRuntime: Runtime {
    var name: String

    private var place: MemberLocation {
        MemberLocation(name: self.name, clientURL: "http://x:1", peerURL: "http://x:2", dataDirectory: "/x")
    }
    private var process: MemberProcess { MemberProcess(place: self.place, pid: nil, startedAt: nil, data: .empty) }

    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] { [self.process] }
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] { [self.name] }
    func hosts(for cluster: RuntimeConfiguration) async -> [Host] { [Host(name: self.name)] }
    func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? { RemovedListing() }
    func clientNames(of member: String, of cluster: RuntimeConfiguration) -> [String] { [self.name] }
    func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] { [self.process] }
    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation { self.place }
    func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) {}
    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess { self.process }
    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {}
    func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String? {
        self.name
    }
    func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? { DataRequest(place: self.place, directory: self.name) }
    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) {}
}
