internal import Backups
internal import EtcdWire
internal import Network
internal import Platform
internal import Runtimes

/// A CA and one certificate for all parties of one rehearsal, so that other users of the host cannot query the restored data.
struct ScratchTLS: Sendable {
    /// PEM.
    let authority: String
    let authorityFile: String
    /// Has the private key too.
    let certificateFile: String
    let credentials: ClientCredentials

    init(in directory: String, on disk: any Disk, now: Timestamp) throws {
        let expiry = now + .seconds(7 * 86_400)
        let authority = try Authority(name: "rehearsal", now: now, ends: expiry)
        // If the restored data has authentication enabled, the common name is the user.
        let issued = try authority.issue(.init(name: "root", hosts: ["127.0.0.1"], isServer: true, ends: expiry), now: now)
        self.authority = authority.certificate
        self.authorityFile = "\(directory)/ca.crt"
        self.certificateFile = "\(directory)/rehearsal.pem"
        self.credentials = ClientCredentials(certificate: issued, key: issued, authorities: authority.certificate)
        try disk.writeAndSync(Array(self.authority.utf8), to: self.authorityFile)
        try disk.writeAndSync(Array(issued.utf8), to: self.certificateFile)
    }

    var memberSecurity: MemberSecurity {
        let files = MemberSecurity.Files.given(
            certificate: self.certificateFile, key: self.certificateFile, authorities: self.authorityFile)
        return MemberSecurity(clients: .tls, servesPeers: true, clientFiles: files, peerFiles: files)
    }
}
