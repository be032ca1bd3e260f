internal import NIOSSL
internal import Network
package import Platform
package import Runtimes

/// Who an agent is: the files that it got when its machine joined. They are in the agent's directory.
package struct AgentIdentity: Sendable {
    /// The common name of the certificate that controllers show agents. No agent's has it.
    static let controllerName = "quorate-controller"

    private let directory: String

    package init(directory: String) {
        self.directory = directory
    }

    private var certificateFile: String { "\(self.directory)/agent.crt" }
    private var keyFile: String { "\(self.directory)/agent.key" }
    private var authorityFile: String { "\(self.directory)/ca.crt" }
    private var hostFile: String { "\(self.directory)/host" }
    private var machineFile: String { "\(self.directory)/machine" }
    private var portFile: String { "\(self.directory)/port" }

    /// Where this machine is reached, as its controller knows it; nil while it has not joined.
    package func host(on disk: any Disk) throws(RuntimeError) -> String? {
        try RuntimeError.onDisk { () throws(DiskError) in try disk.contents(of: self.hostFile) }.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    /// The port that the host joined with, which the controller dials; nil if none is stored.
    package func port(on disk: any Disk) throws(RuntimeError) -> Int? {
        try RuntimeError.onDisk { () throws(DiskError) in try disk.contents(of: self.portFile) }
            .flatMap { UInt16(String(decoding: $0, as: UTF8.self)) }.map(Int.init)
    }

    func store(port: Int, on disk: any Disk) throws(RuntimeError) {
        try RuntimeError.onDisk { () throws(DiskError) in try disk.replace(self.portFile, with: Array("\(port)".utf8)) }
    }

    /// Which machine this is, whatever its name and address: an id that is made with the directory of its members.
    func machine(on disk: any Disk) throws(RuntimeError) -> String {
        try RuntimeError.onDisk { () throws(DiskError) in
            if let id = try disk.contents(of: self.machineFile), !id.isEmpty { return String(decoding: id, as: UTF8.self) }
            let id = String(UInt64.random(in: .min ... .max), radix: 36) + String(UInt64.random(in: .min ... .max), radix: 36)
            try disk.makeDirectory(self.directory)
            try disk.replace(self.machineFile, with: Array(id.utf8))
            return id
        }
    }

    /// Keeps what a controller gave the machine. The last file says that all are there.
    func store(_ admission: JoinResponse, key: KeyPair, on disk: any Disk) throws(RuntimeError) {
        try RuntimeError.onDisk { () throws(DiskError) in
            try disk.makeDirectory(self.directory)
            // Terms of other controllers say nothing to this one's.
            try disk.removeTree("\(self.directory)/term")
            try disk.replace(self.keyFile, with: Array(key.privateKey.utf8))
            try disk.replace(self.authorityFile, with: Array(admission.authority.utf8))
            try disk.replace(self.certificateFile, with: Array(admission.certificate.utf8))
            try disk.replace(self.hostFile, with: Array(admission.host.utf8))
        }
    }

    /// Takes over another identity where that was issued later, or by another authority, or where this one is not whole: a
    /// mounted Secret, which is made anew from time to time. New connections use it at once.
    ///
    /// - Returns: What became of this identity.
    func renew(from other: AgentIdentity, on disk: any Disk) throws(RuntimeError) -> Renewal {
        guard let theirs = try other.files(on: disk) else {
            if try self.files(on: disk) != nil { return .kept }
            throw RuntimeError(
                .other, "\(other.directory) has no identity for this agent: agent.crt, agent.key and ca.crt, all PEM")
        }
        let mine = try self.files(on: disk)
        let isKnown = mine?.authority == theirs.authority
        if let mine, isKnown, mine.issued >= theirs.issued { return .kept }
        try RuntimeError.onDisk { () throws(DiskError) in
            try disk.makeDirectory(self.directory)
            if !isKnown { try disk.removeTree("\(self.directory)/term") }
            try disk.replace(self.keyFile, with: theirs.key)
            try disk.replace(self.authorityFile, with: theirs.authority)
            try disk.replace(self.certificateFile, with: theirs.certificate)
        }
        return isKnown ? .renewed : .ofOtherControllers
    }

    enum Renewal: Hashable {
        case kept, renewed
        /// The terms of the controllers before say nothing to theirs.
        case ofOtherControllers
    }

    private struct Files {
        var certificate: [UInt8]
        var key: [UInt8]
        var authority: [UInt8]
        var issued: Timestamp
    }

    /// Nil where one is missing or damaged, and where they changed while they were read.
    private func files(on disk: any Disk) throws(RuntimeError) -> Files? {
        let (certificate, key, authority, again) = try RuntimeError.onDisk { () throws(DiskError) in
            (
                try disk.contents(of: self.certificateFile), try disk.contents(of: self.keyFile),
                try disk.contents(of: self.authorityFile), try disk.contents(of: self.certificateFile)
            )
        }
        guard let certificate, let key, let authority, certificate == again,
            KeyPair(privateKey: String(decoding: key, as: UTF8.self)) != nil,
            let facts = try? CertificateFacts.read(String(decoding: certificate, as: UTF8.self), from: self.certificateFile)
                .first
        else { return nil }
        return Files(certificate: certificate, key: key, authority: authority, issued: facts.begins)
    }

    /// New connections use it at once.
    func replaceCertificate(_ certificate: String, on disk: any Disk) throws(RuntimeError) {
        try RuntimeError.onDisk { () throws(DiskError) in try disk.replace(self.certificateFile, with: Array(certificate.utf8))
        }
    }

    /// The public key, PEM, and when the certificate ends.
    func facts(on disk: any Disk) throws(RuntimeError) -> (publicKey: String, ends: Timestamp) {
        let (key, certificate) = try RuntimeError.onDisk { () throws(DiskError) in
            (try disk.contents(of: self.keyFile) ?? [], try disk.contents(of: self.certificateFile) ?? [])
        }
        guard let pair = KeyPair(privateKey: String(decoding: key, as: UTF8.self)),
            let facts = try? CertificateFacts.read(String(decoding: certificate, as: UTF8.self), from: self.certificateFile)
                .first
        else { throw RuntimeError(.disk, "\(self.keyFile) or \(self.certificateFile) is damaged: join again") }
        return (pair.publicKey, facts.ends)
    }

    /// For calls of other agents; nil while a file is missing or damaged.
    func clientConfiguration(on disk: any Disk) throws -> TLSConfiguration? {
        guard let files = try self.files(on: disk) else { return nil }
        return try TLSConfiguration.client(
            certificate: String(decoding: files.certificate, as: UTF8.self), key: String(decoding: files.key, as: UTF8.self),
            authorities: String(decoding: files.authority, as: UTF8.self))
    }

    /// - Parameter admitsAgents: Whether every certificate of the hosts' CA is let in, and not only a controller's.
    func serverSecurity(
        admitsAgents: Bool, log: @escaping @Sendable (String) -> Void
    ) throws(CertificateError) -> ServerSecurity {
        let files = TLSFiles(certificate: self.certificateFile, key: self.keyFile, authorities: self.authorityFile)
        var rules = ServerSecurity.Rules(files: files, requiresCertificate: true)
        rules.allowedNames = admitsAgents ? [] : [Self.controllerName]
        return try ServerSecurity(rules, disk: RealDisk(), log: log)
    }
}
