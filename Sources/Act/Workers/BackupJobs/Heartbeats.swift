package import Backups
internal import ClusterState
package import Platform
package import Resources
package import StateStore

/// Requests a cluster's heartbeat URL. No message ever has the URL.
package struct Heartbeats: Sendable {
    /// Requests a URL without following redirects, and returns why that failed; nil if it succeeded.
    package typealias Request = @Sendable (_ url: String) async -> String?

    private static let maxURLSize = 4096

    private let allowedURLs: [String]?
    private let request: Request
    private let disk: any Disk
    private let secrets: (any BackupStores)?
    /// Its result is why the last request failed.
    private let task: PeriodicTask<HeartbeatSpec, String?>

    package init(
        allowedURLs: [String]?, disk: any Disk, secrets: (any BackupStores)?, workers: WorkerGroup,
        request: @escaping Request
    ) {
        self.allowedURLs = allowedURLs
        self.request = request
        self.disk = disk
        self.secrets = secrets
        self.task = PeriodicTask(in: workers)
    }

    package func failure(of cluster: EtcdCluster) -> String? {
        cluster.spec.backup?.heartbeat.flatMap(self.task.output(for:)) ?? nil
    }

    /// Starts a request if one is due, and does not wait for it.
    /// - Parameter spec: See ``BackgroundWork/heartbeat``.
    package func run(_ spec: HeartbeatSpec?, for cluster: EtcdCluster) async {
        // No request is made that would show whether the last failure still holds.
        guard let spec else { return self.task.amend { $0 = nil } }
        self.task.reset(unlessFor: spec)
        await self.task.startIfDue(for: spec) { _ in
            do {
                let url = try await blocking { try self.url(spec, of: cluster) }
                return (await self.request(url).map { "The heartbeat's request failed: \($0)." }, .every(spec.interval))
            } catch {
                return ("The heartbeat is not sent: \(error).", .every(spec.interval))
            }
        }
    }

    /// Reads the URL, and checks that it may be requested. Blocks.
    private func url(_ spec: HeartbeatSpec, of cluster: EtcdCluster) throws -> String {
        let (bytes, source): ([UInt8], String)
        if let name = spec.urlSecret.map({ SecretName(namespace: cluster.metadata.namespace, name: $0.name) }) {
            guard let secrets else { throw BackupError.noKubernetes(name) }
            (bytes, source) = (Array((try secrets.secret(name)["url"] ?? "").utf8), "the key url of \(name)")
        } else {
            guard self.allowedURLs == nil, let path = ClusterPaths(cluster).urlFile(of: spec) else {
                throw BackupError(.refused, "on Kubernetes, a spec cannot name the operator's files: use urlSecret")
            }
            (bytes, source) = (try self.disk.bytes(of: path, limit: Int64(Self.maxURLSize) + 1), path)
        }
        let words = String(saved: bytes)?.split(whereSeparator: \.isWhitespace) ?? []
        guard words.count == 1, let url = words.first.map(String.init), url.utf8.count < Self.maxURLSize,
            ["https://", "http://"].contains(where: url.hasPrefix), url.utf8.allSatisfy({ (0x21..<0x7F).contains($0) })
        else { throw BackupError(.refused, "\(source) must hold one http:// or https:// URL in ASCII, and nothing else") }
        guard self.allowedURLs?.contains(where: { Self.isWithin(url, $0) }) ?? true else {
            throw BackupError(
                .refused,
                "the address in \(source) is not allowed. An administrator can start the operator with --allow-heartbeat "
                    + "https://HOST, or set the chart's allowedHeartbeats")
        }
        return url
    }

    /// `https://a.example` covers neither `https://a.example.net` nor `https://a.example@other`.
    private static func isWithin(_ url: String, _ allowed: String) -> Bool {
        let origin = allowed.hasSuffix("/") ? String(allowed.dropLast()) : allowed
        return url == origin || url.hasPrefix("\(origin)/")
    }
}
