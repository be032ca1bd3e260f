internal import Backups
internal import Platform
internal import TestSupport

@testable internal import S3

/// A bucket for the backups of clusters on a stage, and the network before it.
struct Bucket: Sendable {
    private static let name = "etcd-backups"

    let proxy: StoreProxy
    private let server: SeaweedFS

    init() async throws {
        self.server = try SeaweedFS()
        self.proxy = try StoreProxy(to: self.server.port)
        let directory = try TemporaryDirectory()
        let files = try self.files(of: "ready", credentials: Self.writeCredentials(in: directory.path))
        try await self.server.awaitsFiles { try files.put("ready", [1], if: .always) }
    }

    private static func writeCredentials(in directory: String) throws -> String {
        let path = "\(directory)/s3-credentials"
        try Files.write(SeaweedFS.credentials, to: path)
        return path
    }

    /// The value of `backup.store` in the spec of a cluster on a stage. Its members' controller reaches the bucket through the
    /// proxy.
    func store(for stage: Stage) throws -> String {
        _ = try Self.writeCredentials(in: stage.path)
        return "{s3: {endpoint: \"\(self.proxy.url)\", bucket: \(Self.name), credentialsFile: ./s3-credentials}}"
    }

    /// What a cluster on a stage has there, reached without the proxy.
    func files(of cluster: String, on stage: Stage) throws -> any BackupFiles {
        try self.files(of: "default/\(cluster)", credentials: "\(stage.path)/s3-credentials")
    }

    private func files(of prefix: String, credentials: String) throws -> any BackupFiles {
        let place = S3Location(endpoint: self.server.url, bucket: Self.name, prefix: prefix, credentialsFile: credentials)
        return try BackupStoreCache().files(of: .s3(place))
    }
}
