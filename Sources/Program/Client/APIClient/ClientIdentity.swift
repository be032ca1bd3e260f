package import EtcdWire
package import NIOSSL
package import Network
package import Platform

/// Who a client is, and which servers it believes, by PEM files: of commands to a controller (`--cacert`, `--cert`, `--key`),
/// and of a controller to its store (`--store-cacert` and so on). Files that have changed are used for new connections.
package final class ClientIdentity: Sendable {
    private struct Loaded: Sendable {
        var credentials: ClientCredentials
        var configuration: TLSConfiguration
    }

    private let loaded: Reloading<Loaded>

    /// - Parameter log: Told which changed files cannot be used.
    /// - Throws: `CommandError` which names the file that cannot be used.
    package init(_ files: TLSFiles, disk: any Disk = RealDisk(), log: @escaping @Sendable (String) -> Void) throws(CommandError)
    {
        do {
            self.loaded = try Reloading(files, disk, onFailure: { log("\($0); the previous certificates stay in use") }) {
                () throws(CertificateError) in
                let texts = try files.texts(on: disk)
                let credentials = ClientCredentials(
                    certificate: texts.certificate, key: texts.key, authorities: texts.authorities)
                return Loaded(
                    credentials: credentials,
                    configuration: try .client(
                        certificate: texts.certificate, key: texts.key, authorities: texts.authorities))
            }
        } catch {
            throw CommandError(.usage, "\(error)")
        }
    }

    /// For gRPC.
    package var credentials: ClientCredentials { self.loaded.current.credentials }
    /// For HTTP.
    package var configuration: TLSConfiguration { self.loaded.current.configuration }
}
