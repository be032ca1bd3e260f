internal import Backups
internal import NIOCore
internal import NIOPosix
internal import Platform
internal import Synchronization
internal import TestSupport

@testable internal import S3

/// The bucket that holds the story's backups.
final class StoryBucket: Sendable {
    static let name = "trial"
    static let prefix = "\(Workspace.namespace)/\(Workspace.cluster)"

    /// The URL of the server for the controller, and for this process.
    let endpoint: String
    let localEndpoint: String
    private let workspace: Workspace
    private let owned: (server: SeaweedFS, listener: any Channel)?
    let outage: Outage

    /// While it is active, the controller's connections are closed. This process still reaches the server.
    final class Outage: Sendable {
        let isActive = Atomic(false)
    }

    init(
        _ workspace: Workspace, endpoint: String, localEndpoint: String, owning owned: (SeaweedFS, any Channel)? = nil,
        outage: Outage = Outage()
    ) {
        self.outage = outage
        self.workspace = workspace
        self.endpoint = endpoint
        self.localEndpoint = localEndpoint
        self.owned = owned
    }

    /// Starts a server on loopback, and relays connections to it from `host`: loopback, or the test's own network.
    convenience init(_ workspace: Workspace, reachableAt host: String) async throws {
        let server = try SeaweedFS()
        let outage = Outage()
        let listener = try await Relay.listen(on: host, forwardingTo: server.port, outage)
        self.init(
            workspace, endpoint: "http://\(host):\(listener.localAddress?.port ?? 0)", localEndpoint: server.url,
            owning: (server, listener), outage: outage)
        let files = try self.files(under: "ready")
        try await server.awaitsFiles { try files.put("ready", [1], if: .always) }
    }

    deinit { self.owned?.listener.close(promise: nil) }

    private func files(under prefix: String) throws -> any BackupFiles {
        let location = S3Location(
            endpoint: self.localEndpoint, bucket: Self.name, prefix: prefix, credentialsFile: self.workspace.credentialsFile)
        return try BackupStoreCache().files(of: .s3(location))
    }

    /// Moves the store into a directory for `body` to edit, and back.
    func edit(_ body: (_ directory: String) async throws -> Void) async throws {
        let directory = "\(self.workspace.path)/download"
        let (remote, local) = (try self.files(under: Self.prefix), try BackupStoreCache().files(of: .directory(directory)))
        try await Self.move(remote, to: local)
        try await body(directory)
        try await Self.move(local, to: remote)
    }

    private static func move(_ source: any BackupFiles, to target: any BackupFiles) async throws {
        try await WorkerThread(named: "move store").run {
            let files = try source.list("")
            for file in files { try target.put(file.name, source.read(file.name, at: 0, count: Int(file.size)), if: .always) }
            try source.remove(files.map(\.name))
        }
    }
}

/// Writes what one channel reads to another.
private final class Relay: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer

    private let peer: any Channel
    private let outage: StoryBucket.Outage

    private init(to peer: any Channel, _ outage: StoryBucket.Outage) {
        self.peer = peer
        self.outage = outage
    }

    static func listen(on host: String, forwardingTo port: Int, _ outage: StoryBucket.Outage) async throws -> any Channel {
        try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { client in
                ClientBootstrap(group: client.eventLoop).channelInitializer {
                    $0.pipeline.addHandler(Relay(to: client, outage))
                }
                .connect(host: "127.0.0.1", port: port).flatMap { client.pipeline.addHandler(Relay(to: $0, outage)) }
            }
            .bind(host: host, port: 0).get()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if self.outage.isActive.load(ordering: .relaxed) { return context.close(promise: nil) }
        self.peer.writeAndFlush(self.unwrapInboundIn(data), promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.peer.writeAndFlush(ByteBuffer()).whenComplete { _ in self.peer.close(promise: nil) }
    }
}
