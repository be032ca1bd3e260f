internal import AsyncHTTPClient
internal import NIOCore
internal import NIOSSL
internal import Network
package import Platform
package import Runtimes

/// What a controller needs to call agents, on machines or in pods.
package final class AgentCaller: Sendable {
    private let issuer: any AgentIssuer
    private let http: HTTPClient
    /// Where data is made that agents are to get.
    fileprivate let scratch: String
    private let disk: any Disk
    private static let thread = WorkerThread(named: "agent data")

    /// - Parameters:
    ///   - issuer: Whose certificates this controller and the agents have.
    ///   - scratch: A directory for data on its way to agents.
    package init(issuer: any AgentIssuer, scratch: String, disk: any Disk) {
        self.issuer = issuer
        self.scratch = scratch
        self.disk = disk
        self.http = HTTPClient.make(connectTimeout: .seconds(2), retriesConnection: true)
    }

    package func shutdown() async { try? await self.http.shutdown() }

    /// Makes clients that show this controller's certificate as it is now.
    package func clients() async throws(RuntimeError) -> @Sendable (_ address: String) -> AgentClient {
        let own = try await self.issuer.controllerCredentials()
        let configuration: TLSConfiguration
        do { configuration = try .client(certificate: own.certificate, key: own.key, authorities: own.authority) } catch {
            throw RuntimeError(.other, "\(error)")
        }
        let http = self.http
        return { AgentClient(http: http, address: $0, configuration: configuration) }
    }

    fileprivate func onDisk<Value: Sendable>(
        _ call: @escaping @Sendable (any Disk) throws(DiskError) -> Value
    ) async throws(RuntimeError) -> Value {
        try await Self.thread.run { [disk] () throws(RuntimeError) in
            try RuntimeError.onDisk { () throws(DiskError) in try call(disk) }
        }
    }
}

/// One agent as a controller calls it. Paths in its answers are ``HostPath``s.
package struct AgentLink: Sendable {
    /// What the controller calls the agent: a machine's name, or a member's in a pod. Messages and paths begin with it.
    package let name: String
    package let client: any AgentCalls
    /// Of the controller while it leads; nil for one that only looks.
    package let term: Int64?
    /// Told why the agent does not answer.
    package let onSilence: @Sendable (_ reason: String) -> Void

    package init(name: String, client: any AgentCalls, term: Int64?, onSilence: @escaping @Sendable (_ reason: String) -> Void)
    {
        self.name = name
        self.client = client
        self.term = term
        self.onSilence = onSilence
    }

    /// - Parameter acts: Whether to call as the controller that leads. Who only looks does not: then the agent changes nothing.
    package func ask<Value: Decodable & Sendable>(
        _ call: AgentCall, of cluster: RuntimeConfiguration?, as type: Value.Type, acts: Bool = true, bytes: [UInt8] = [],
        timeout: Duration? = nil
    ) async throws(RuntimeError) -> Value {
        do throws(RuntimeError) {
            return try await self.client.ask(
                AgentRequest(term: acts ? self.term : nil, cluster: cluster, call: call), as: type, bytes: bytes,
                timeout: timeout)
        } catch {
            if error.code == .unreachable { self.onSilence(error.message) }
            throw RuntimeError(error.code, "\(self.name): \(error.message)")
        }
    }

    // MARK: Members

    package func members(of cluster: RuntimeConfiguration, acts: Bool) async throws(RuntimeError) -> [MemberProcess] {
        try await self.ask(.members, of: cluster, as: [MemberProcess].self, acts: acts).map { member in
            var member = member
            member.place = self.here(member.place)
            return member
        }
    }

    package func removed(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> RemovedListing? {
        guard var listing = try await self.ask(.removed, of: cluster, as: RemovedListing?.self, acts: false) else { return nil }
        for index in listing.data.indices { listing.data[index].path = self.here(listing.data[index].path) }
        return listing
    }

    package func provision(
        _ member: String, of cluster: RuntimeConfiguration, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation {
        self.here(
            try await self.ask(.provision(member: member, security: security), of: cluster, as: MemberLocation.self))
    }

    func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        try await self.ask(.found, of: cluster, as: [FoundProcess].self, acts: false).map { process in
            var process = process
            process.host = self.name
            return process
        }
    }

    func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation {
        self.here(try await self.ask(.takeOver(process: process, member: member), of: cluster, as: MemberLocation.self))
    }

    package func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess {
        var process = try await self.ask(.start(member: member, options: options), of: cluster, as: MemberProcess.self)
        process.place = self.here(process.place)
        return process
    }

    package func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        _ = try await self.ask(
            .stop(member: member, grace: grace), of: cluster, as: Done.self, timeout: grace + AgentClient.changeTimeout)
    }

    package func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String?
    {
        try await self.ask(.retire(member: member, label: label), of: cluster, as: String?.self).map { self.here($0) }
    }

    /// See ``RemoteRuntime``.
    package func keyHash(
        of member: String, in cluster: RuntimeConfiguration, timeout: Duration
    ) async throws(RuntimeError) -> String? {
        try await self.ask(.keyHash(member: member), of: cluster, as: String?.self, acts: false, timeout: timeout)
    }

    /// A path of the agent's machine, as it is known here.
    private func here(_ path: String) -> String { "\(HostPath(host: self.name, path: path))" }

    private func here(_ place: MemberLocation) -> MemberLocation {
        var place = place
        place.dataDirectory = self.here(place.dataDirectory)
        place.host = self.name
        return place
    }

    // MARK: Data

    /// See ``Runtime/needsData(_:of:from:)``. The data is made here, where snapshots and archives are, and then sent.
    package func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, through caller: AgentCaller
    ) async throws(RuntimeError) -> DataRequest? {
        let need = try await self.ask(.needsData(member: member, origin: origin), of: cluster, as: DataNeed.self)
        guard need.isNeeded else { return nil }
        let (scratch, directory) = (caller.scratch, "\(caller.scratch)/\(cluster.directoryName)")
        try await caller.onDisk { (disk) throws(DiskError) in
            try disk.removeTree(directory)
            try disk.makeDirectory(scratch)
        }
        return DataRequest(place: self.here(need.place), directory: directory)
    }

    /// Sends a directory of data, and has the agent put it in place.
    package func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData,
        through caller: AgentCaller
    ) async throws(RuntimeError) {
        var isFirst = true
        for file in try await caller.onDisk({ (disk) throws(DiskError) in try disk.files(below: directory) }) {
            var offset: Int64 = 0
            repeat {
                let start = offset
                let bytes = try await caller.onDisk { (disk) throws(DiskError) in
                    let file = try disk.open("\(directory)/\(file)", .read)
                    defer { try? file.close() }
                    return try file.read(at: start, count: ClusterFiles.longest)
                }
                let call = AgentCall.receive(member: member, path: file, offset: offset, isFirst: isFirst)
                if !bytes.isEmpty || offset == 0 {
                    _ = try await self.ask(call, of: cluster, as: Done.self, bytes: bytes)
                }
                isFirst = false
                offset += Int64(bytes.count)
                if bytes.count < ClusterFiles.longest { break }
            } while true
        }
        _ = try await self.ask(
            .fill(member: member, origin: origin, report: report), of: cluster, as: Done.self, timeout: .seconds(600))
        try await caller.onDisk { (disk) throws(DiskError) in try disk.removeTree(directory) }
    }

    // MARK: Files

    // See ``RemoteFiles``. They block, and must not be called on an event loop or in the cooperative pool.

    package func list(_ place: HostPath, of cluster: RuntimeConfiguration) throws(DiskError) -> [String] {
        try self.wait(place, cluster, .list(path: place.path), [String]?.self).value ?? []
    }

    package func stat(_ place: HostPath, of cluster: RuntimeConfiguration) throws(DiskError) -> FileInfo? {
        try self.wait(place, cluster, .stat(path: place.path), FoundFile?.self).value.map {
            FileInfo(isDirectory: $0.isDirectory, size: $0.size, modified: $0.modified)
        }
    }

    package func read(
        _ place: HostPath, of cluster: RuntimeConfiguration, at offset: Int64, count: Int
    ) throws(DiskError) -> [UInt8] {
        try self.wait(place, cluster, .read(path: place.path, offset: offset, count: count), Done.self).bytes
    }

    private func wait<Value: Decodable>(
        _ place: HostPath, _ cluster: RuntimeConfiguration, _ call: AgentCall, _ type: Value.Type
    ) throws(DiskError) -> (value: Value, bytes: [UInt8]) {
        do throws(RuntimeError) {
            return try self.client.wait(AgentRequest(term: self.term, cluster: cluster, call: call), as: type)
        } catch {
            throw error.code == .unreachable ? .unreachable(place, error.message) : .unread(place, error.message)
        }
    }
}

extension DiskError {
    /// A file elsewhere could not be read.
    package static func unread(_ place: HostPath, _ reason: String) -> DiskError {
        DiskError(operation: "read", path: "\(place)", code: 5, reason: reason)
    }

    /// A file could not be read because the agent that serves it does not respond. The code is `EHOSTUNREACH`.
    static func unreachable(_ place: HostPath, _ reason: String) -> DiskError {
        DiskError(operation: "read", path: "\(place)", code: 113, reason: reason)
    }
}

extension Disk {
    /// The files below a directory, with their paths from there.
    fileprivate func files(below directory: String, _ prefix: String = "") throws(DiskError) -> [String] {
        var files: [String] = []
        for name in try self.list("\(directory)/\(prefix)") {
            let path = prefix + name
            let isDirectory = try self.stat("\(directory)/\(path)")?.isDirectory == true
            files += isDirectory ? try self.files(below: directory, "\(path)/") : [path]
        }
        return files
    }
}

extension RuntimeConfiguration {
    /// The cluster's directory on other machines: `default.orders`
    package var directoryName: String { "\(self.namespace).\(self.name)" }
}
