internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// The issued certificates that clients depend on, the first to expire first; nil if they are not known.
    var clientCertificates: [IssuedClientCertificate]? {
        guard let tls = self.spec.tls, tls.client == nil else { return [] }
        return self.input.observed.authorityFailure == nil ? self.input.observed.clientCertificates : nil
    }

    /// Which clients are locked out, or will be soon, unless their certificates are renewed.
    var clientCertificateProblem: (reason: ConditionReason, message: String)? {
        let due = (self.clientCertificates ?? []).filter { $0.isDue(at: self.now) }
        guard let first = due.first else { return nil }
        let shown = due.prefix(10).map { certificate in
            let user = certificate.name.isEmpty ? "" : " for \(IgnoredRequest.quote(certificate.name))"
            return "The client certificate \(certificate.id)\(user), issued at \(certificate.issuedAt), "
                + "\(certificate.ends <= self.now ? "expired" : "expires") at \(certificate.ends). "
        }
        let more = due.count > shown.count ? "\(due.count - shown.count) more are due. " : ""
        let command = "\(self.cluster.isOperatedWithKubectl ? "kubectl " : "")quorate certificates"
        let namespace = self.cluster.metadata.namespace
        let cluster = namespace == "default" ? self.name : "\(self.name) -n \(namespace)"
        return (
            first.ends <= self.now ? .expired : "ExpiresSoon",
            shown.joined() + more + "To renew a client's files, run \(command) client \(cluster) as before, with the same "
                + "--user and --output. If a client is gone or has a new key, run: \(command) forget \(cluster) "
                + (due.count == 1 ? first.id : "ID")
        )
    }
}
