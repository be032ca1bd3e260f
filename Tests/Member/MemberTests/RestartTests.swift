import EtcdWire
import Network
import Synchronization
import TestSupport
import Testing

/// Clients that put all the time, and what came of it.
final class Writers: Sendable {
    private struct State {
        var puts = 0
        var isOver = false
        var unclear: [String] = []
    }

    private let state = Mutex(State())

    var puts: Int { self.state.withLock(\.puts) }
    /// What was said of puts of which nobody can say whether they happened.
    var unclear: [String] { self.state.withLock(\.unclear) }

    func end() { self.state.withLock { $0.isOver = true } }

    /// One writer, until all are to end.
    func write(_ key: String, to connection: any EtcdConnection) async {
        while !self.state.withLock(\.isOver) {
            do throws(EtcdError) {
                _ = try await connection.put(PutRequest(key: Array(key.utf8), value: [1]))
                self.state.withLock { $0.puts += 1 }
            } catch {
                if error.mayHaveHappened { self.state.withLock { $0.unclear.append("\(error)") } }
            }
        }
    }
}

@Suite("A member that is told to end", .serialized, .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct RestartTests {
    @Test(
        "answers the puts under way, and its clients know which never were", .timeLimit(.minutes(5)),
        arguments: ["http", "https"])
    func puts(scheme: String) async throws {
        let files = try TestCertificates()
        let member = try await SecureMember(
            .ours, EtcdBinary.find(.v35), urls: "\(scheme)://127.0.0.1:PORT", scheme == "https" ? files.flags() : [])
        let own = TemporaryDirectory.readText(files.path("client.pem"))
        let credentials = ClientCredentials(certificate: own, key: own, authorities: files.authority.certificate)
        let connector = GRPCConnector()
        let url = "\(scheme)://127.0.0.1:\(member.port)"
        let writers = Writers()
        try await withThrowingTaskGroup { group in
            for number in 0..<16 {
                let connection = connector.connect(to: [url], timeout: .seconds(10), as: credentials)
                group.addTask { await writers.write("k\(number)", to: connection) }
            }
            defer { writers.end() }
            // More than 200 answers within 30 s are among what is tried.
            for round in 0..<5 {
                let goal = writers.puts + (round == 0 ? 1000 : 100)
                _ = try await poll("puts go on") { writers.puts > goal ? true : nil }
                try await member.stop()
                try await member.start()
            }
        }
        await connector.close()
        try await member.stop()
        #expect(writers.unclear.isEmpty, "of \(writers.puts) puts")
    }
}
