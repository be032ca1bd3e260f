internal import Glibc
internal import Platform

/// A store on 127.0.0.1 that speaks S3, and ends with its last user. It takes seconds to start.
package final class SeaweedFS: Sendable {
    /// The key and the secret that it knows, in the form of `~/.aws/credentials`.
    package static let credentials = "[default]\naws_access_key_id = test\naws_secret_access_key = testsecret\n"

    private static let program: String = {
        var parts = #filePath.split(separator: "/", omittingEmptySubsequences: false)
        parts.removeLast(4)
        return parts.joined(separator: "/") + "/.tools/seaweedfs-4.48/weed"
    }()

    /// Whether its tests are to run: it is here, or it must be (`CI` is set), and then its lack fails.
    package static var isEnabled: Bool { unsafe getenv("CI") != nil || Self.isHere }

    private static var isHere: Bool { unsafe access(Self.program, X_OK) == 0 }

    package let port: Int
    private let directory: TemporaryDirectory
    private let process: ChildProcess

    package var url: String { "http://127.0.0.1:\(self.port)" }

    package init() throws {
        guard Self.isHere else { throw TestSupportError("\(Self.program) is missing; run scripts/setup") }
        self.directory = try TemporaryDirectory()
        let identities = """
            {"identities": [{"name": "test", "credentials": [{"accessKey": "test", "secretKey": "testsecret"}],
            "actions": ["Admin", "Read", "Write", "List", "Tagging"]}]}
            """
        let file = try RealDisk().open("\(self.directory.path)/identities.json", .create)
        try file.write(Array(identities.utf8), at: 0)
        try file.close()
        try RealDisk().makeDirectory("\(self.directory.path)/data")
        // The default gRPC ports are 10,000 above the others, where the members of other tests listen.
        let ports = try Loopback.freePorts(8)
        self.port = ports[3]
        let arguments = [
            "server", "-dir", "\(self.directory.path)/data", "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1",
            "-master.port", "\(ports[0])", "-volume.port", "\(ports[1])", "-filer", "-filer.port", "\(ports[2])",
            "-s3", "-s3.port", "\(ports[3])", "-s3.config", "\(self.directory.path)/identities.json",
            "-master.port.grpc", "\(ports[4])", "-volume.port.grpc", "\(ports[5])", "-filer.port.grpc", "\(ports[6])",
            "-s3.port.grpc", "\(ports[7])", "-s3.port.iceberg", "0", "-s3.port.lance", "0",
            // It reports home by default.
            "-master.telemetry=false", "-master.volumeSizeLimitMB", "64", "-volume.max", "500",
        ]
        self.process = try ChildProcess(Self.program, arguments, output: "\(self.directory.path)/output")
    }

    /// Waits until a file is taken. The first one of a bucket makes the bucket.
    /// - Parameter write: Writes one; it may block.
    package func awaitsFiles<Written: Sendable>(_ write: @escaping @Sendable () throws -> Written) async throws {
        let thread = WorkerThread(named: "bucket")
        try await poll("SeaweedFS takes files: \(self.directory.read("output").suffix(2000))") {
            try await thread.run { () -> Void? in
                guard self.process.status == nil else {
                    throw TestSupportError("SeaweedFS exited: \(self.directory.read("output").suffix(2000))")
                }
                return (try? write()) == nil ? nil : ()
            }
        }
    }
}
