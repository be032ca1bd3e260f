internal import Platform

extension TLSSpec: Fielded {
    package static var blank: TLSSpec { TLSSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "allowClearText", &self.allowClearText, .bool,
            "While true, clients may also come without TLS, on the same port: for as long as they are moving to TLS.")
        list.field(
            "certificateLifetime", &self.certificateLifetime, .duration(.seconds(10)...longest),
            "How long issued certificates last; they are renewed after two thirds of it.")
        list.field(
            "authorityLifetime", &self.authorityLifetime, .duration(.seconds(60)...longest * 5),
            "How long the authority lasts that issues them; another one takes over in the last fifth.")
        list.rule(
            "authorityLifetime", "certificateLifetime",
            message: self.authorityLifetime < self.certificateLifetime * 5
                ? "authorityLifetime must be at least 5 times certificateLifetime, \((self.certificateLifetime * 5).text)" : nil
        )
        Self.certificate("client", &self.client, "What members show clients, and whom they let in", &list)
        Self.certificate("peer", &self.peer, "What members show each other", &list)
        list.warning(
            "client", message: self.client.map { $0.caFile == nil } ?? false ? "without caFile every client is let in" : nil)
        list.warning(
            "peer", message: self.peer.map { $0.caFile == nil } ?? false ? "without caFile anybody can join as a member" : nil)
    }

    /// A certificate is given by one of two fields: `NAME` for files, `NAMESecret` for a Secret.
    private static func certificate(_ name: String, _ value: inout CertificateFiles?, _ note: String, _ list: inout Fields) {
        var secret = value?.secret
        var files = secret == nil ? value : nil
        list.field(name, &files, .object, "\(note); issued when left out.")
        list.field(
            "\(name)Secret", &secret, .object,
            "On Kubernetes, in place of \(name): a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it.")
        list.rule("\(name)Secret", name, message: files != nil && secret != nil ? "give either \(name) or \(name)Secret" : nil)
        value = secret.map { CertificateFiles(secret: $0) } ?? files
    }
}

extension CertificateFiles: Fielded {
    package static var blank: CertificateFiles { CertificateFiles(certFile: "", keyFile: "", caFile: nil) }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "certFile", &self.certFile, .path,
            "The certificate, PEM: for servers and clients alike, and for the address that members listen on.", .required)
        list.field("keyFile", &self.keyFile, .path, "The certificate's key, PEM, without a password.", .required)
        list.field("caFile", &self.caFile, .path, "The authorities that may have issued the other side's certificate.")
    }
}

extension TLSStatus: Fielded {
    package static var blank: TLSStatus { TLSStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "authorities", &self.authorities, .list(of: .object), "Whose certificates members accept, oldest first.")
        list.field("certificateExpiry", &self.certificateExpiry, .timestamp, "When the first certificate expires.")
    }
}

extension AuthorityStatus: Fielded {
    package static var blank: AuthorityStatus { AuthorityStatus(id: "", ends: Timestamp(nanoseconds: 0), signsSince: nil) }

    package mutating func fields(_ list: inout Fields) {
        list.field("id", &self.id, .text, "The first digits of its certificate's SHA-256.", .required)
        list.field("ends", &self.ends, .timestamp, "When the authority's certificate expires.", .required)
        list.field("signsSince", &self.signsSince, .timestamp, "Since when it issues certificates.")
        list.field(
            "neededUntil", &self.neededUntil, .timestamp, "When the last client certificate that it issued expires.")
        list.field("adopted", &self.isAdopted, .bool, "Whether it came with a cluster that was adopted.")
    }
}
