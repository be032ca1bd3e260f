package import Platform

/// Where the API server is, and who we are there.
package struct KubernetesAccess: Sendable {
    /// A program that gives credentials, as kubeconfig files name them.
    package struct Program: Sendable, Hashable {
        /// With arguments. A name without a slash is looked for on the `PATH`.
        package var command: [String]
        /// Besides that of this process.
        package var environment: [String: String]
    }

    /// `https://10.96.0.1:443`
    package var server: String
    /// The name that the server's certificate must have, where it is not that of the address.
    var serverName: String?
    /// Whether anybody may say that he is the server.
    var isUnverified = false
    package var namespace: String

    var proxy: HTTPProxy?
    let credentials: Credentials

    /// By whom the server's certificate must be signed, in PEM, read anew; nil for those whom this machine trusts.
    package var authorities: String? { self.credentials.authorities }
    /// In PEM, read anew.
    var clientCertificate: (certificate: String, key: String)? { self.credentials.clientCertificate }

    /// What goes into the header `Authorization`, after `Bearer`. It is read anew each minute; where its file cannot be read,
    /// the last one counts.
    package func token(now: Timestamp) throws(KubernetesError) -> String? { try self.credentials.token(now: now) }

    /// After a 401: the next ``token(now:)`` reads it anew.
    func refuseToken() { self.credentials.refuse() }

    /// As the service account of this pod.
    ///
    /// - Returns: Nil where this process does not run in a pod.
    static func inPod(environment: [String: String], disk: any Disk) throws(KubernetesError) -> KubernetesAccess? {
        guard let host = environment["KUBERNETES_SERVICE_HOST"], !host.isEmpty,
            let port = environment["KUBERNETES_SERVICE_PORT"], !port.isEmpty
        else { return nil }
        let directory = "/var/run/secrets/kubernetes.io/serviceaccount"
        let files = CredentialFiles(disk: disk)
        let namespace = try files.text("\(directory)/namespace")
        var sources = Credentials.Sources()
        sources.authorities = .file("\(directory)/ca.crt")
        sources.token = .file("\(directory)/token")
        let credentials = Credentials(sources, files)
        try credentials.check()
        return KubernetesAccess(
            server: "https://\(HostAndPort.bracketed(host)):\(port)", namespace: namespace,
            credentials: credentials)
    }

    /// As the user of a kubeconfig file: of `KUBECONFIG`, which may name several, or `~/.kube/config`.
    ///
    /// - Parameters:
    ///   - context: One of the file; nil for its current one.
    ///   - run: Runs a program that gives credentials, and returns what it prints.
    package static func kubeconfig(
        environment: [String: String], context: String?, disk: any Disk,
        run: @escaping @Sendable (Program) throws(KubernetesError) -> [UInt8]
    ) throws(KubernetesError) -> KubernetesAccess {
        let files = CredentialFiles(disk: disk)
        return try Kubeconfig(environment: environment, files).access(context: context, files, run: run)
    }
}
