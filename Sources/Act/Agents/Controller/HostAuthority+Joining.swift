internal import ClusterState
package import Network
internal import Platform
internal import Resources
package import Runtimes
internal import StateStore

/// Admits the machines that join.
extension HostAuthority: Registrar {
    private static let tokenLifetime = Duration.seconds(86_400)

    /// A token with which machines can join for a day.
    package func token() async throws(RuntimeError) -> JoinToken {
        JoinToken(by: try await self.signer(), ends: self.clock.now() + Self.tokenLifetime)
    }

    package func authority() async throws(RuntimeError) -> String { try await self.signer().certificate }

    package func security(hosts: [String]) async throws(RuntimeError) -> ServerSecurity {
        let signer = try await self.signer()
        let now = self.clock.now()
        let path = "\(parentDirectory(of: self.keyFile))/join.pem"
        return try Self.made { () throws(CertificateError) in
            let certificate = try signer.issue(
                .init(name: "quorate", hosts: hosts, isServer: true, ends: now + Self.agentLifetime), now: now)
            do throws(DiskError) { try self.disk.replace(path, with: Array((certificate + signer.certificate).utf8)) } catch {
                throw CertificateError(error.description)
            }
            let files = TLSFiles(certificate: path, key: path, authorities: nil)
            return try ServerSecurity(.init(files: files, requiresCertificate: false), disk: self.disk) { _ in }
        }
    }

    package func admit(_ request: JoinRequest, from address: String) async throws(RuntimeError) -> JoinResponse {
        let signer = try await self.signer()
        guard let token = JoinToken(request.token) else { throw RuntimeError(.refused, "that is not a token") }
        if let refusal = token.refusal(by: signer, now: self.clock.now()) { throw RuntimeError(.refused, refusal) }
        let host = request.host ?? address
        let name = request.name.lowercased()
        guard isLabel(name, isLowercase: true) else {
            throw RuntimeError(.refused, "\(name) is not a name for a host: --name takes letters, digits and -")
        }
        let certificate = try await self.certificate(for: name, at: host, publicKey: request.publicKey)
        var object = EtcdHost(
            metadata: ObjectMeta(name: name),
            spec: EtcdHostSpec(address: "\(HostAndPort(host: host, port: request.port))"))
        object.metadata.labels = request.labels
        object.metadata.creationTimestamp = self.clock.now()
        object.metadata.uid = newUID()
        object.metadata.finalizers = [membersFinalizer]
        object.metadata.annotations[machineAnnotation] = request.machine.map { String($0.prefix(64)) }
        object.metadata.generation = 1
        do throws(ObjectStoreError) {
            let remark = try await self.objects.admit(object)
            return JoinResponse(certificate: certificate, authority: signer.certificate, host: host, remark: remark)
        } catch {
            throw RuntimeError(error.code == .refused ? .refused : .other, error.message)
        }
    }
}
