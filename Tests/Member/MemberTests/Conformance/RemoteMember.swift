import EtcdWire

@testable import Member
@testable import MemberCore
@testable import Network

/// A member, ours or etcd's, asked over its client URL: any call, and what came of it as something to compare.
final class RemoteMember: Sendable {
    /// What was answered, without what tells two members apart.
    enum Answer: Hashable, CustomStringConvertible {
        case message(encoded: [UInt8], text: String)
        case failure(EtcdError.Code, String)

        var description: String {
            switch self {
            case .message(_, let text): text
            case .failure(let code, let message): "\(code): \(message)"
            }
        }
    }

    let endpoint: Endpoint
    /// Connects anew where a connection ends between two calls.
    private let channel: MemberChannel
    /// Carries the calls that have a token.
    private let transport: MemberTransport
    /// By which the member knows who asks; nil for nobody.
    @TaskLocal static var token: String?

    init(_ url: String) throws {
        self.endpoint = try Endpoint(url)
        self.channel = MemberChannel(to: .init(endpoint: self.endpoint))
        self.transport = try MemberTransport(to: .init(endpoint: self.endpoint))
    }

    func close() async {
        self.channel.close()
        self.transport.close()
    }

    func call<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request
    ) async throws(EtcdError) -> Response {
        if let token = Self.token { return try await self.call(method, request, token) }
        do throws(CallFailure) {
            return try await self.channel.call(method, request, timeout: .seconds(20), sendWithin: nil)
        } catch {
            throw error.error
        }
    }

    private func call<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, _ token: String
    ) async throws(EtcdError) -> Response {
        do {
            return try await self.transport.call(method, request, CallOptions(timeout: .seconds(20), token: token))
        } catch {
            throw error.error
        }
    }

    /// What a watch is told, up to an event of a revision, or until it is canceled.
    ///
    /// - Parameter staysOpen: Whether the client could ask for more on the stream.
    func history(
        _ request: WatchCreateRequest, until revision: Int64, staysOpen: Bool = true
    ) async throws -> [WatchResponse] {
        let transport = try MemberTransport(to: .init(endpoint: self.endpoint))
        defer { transport.close() }
        var all: [WatchResponse] = []
        let options = CallOptions(timeout: .seconds(20), token: Self.token, staysOpen: staysOpen)
        try await transport.stream(Methods.watch, .create(request), options) { response in
            all.append(response)
            return !response.canceled && (response.events.last?.kv.modRevision ?? 0) < revision
        }
        return all
    }
}

/// Calls that the client of the controller has no use for.
enum MoreMethods {
    static let leases = Method<LeaseLeasesRequest, LeaseLeasesResponse>("Lease", "LeaseLeases", .read)
    static let hash = Method<HashRequest, HashResponse>("Maintenance", "Hash", .memberRead)
    static let downgrade = Method<DowngradeRequest, DowngradeResponse>("Maintenance", "Downgrade", .memberWrite)
}
