extension ExternalSpec: Fielded {
    package static var blank: ExternalSpec { ExternalSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "endpoints", &self.endpoints, .list(of: .endpoint(allowsSocket: true)),
            "Client URLs of its members. One is enough to find the others.",
            .required)
        list.rule("endpoints", message: (1...32).contains(self.endpoints.count) ? nil : "give 1 to 32 client URLs")
        list.field(
            "clusterID", &self.clusterID, .clusterID,
            "The cluster's ID, in hexadecimal. If omitted, it is pinned at first contact. Set it to accept a new one.")
        list.field("caFile", &self.caFile, .path, "The CA of the members' server certificates, in PEM.")
        list.field("certFile", &self.certFile, .path, "The client certificate, in PEM.")
        list.field("keyFile", &self.keyFile, .path, "The client certificate's unencrypted key, in PEM.")
        list.rule(
            "certFile", "keyFile",
            message: (self.certFile == nil) != (self.keyFile == nil) ? "give both certFile and keyFile" : nil)
        list.field(
            "clientSecret", &self.clientSecret, .object,
            "On Kubernetes, instead of the three files: a Secret with tls.crt, tls.key and ca.crt.")
        list.rule(
            "clientSecret",
            message: self.clientSecret != nil && self.caFile ?? self.certFile != nil ? "give either files or clientSecret" : nil
        )
        list.field(
            "user", &self.user, .text, "The user that the password belongs to. It needs the root role.",
            isOmitted: self.user == "root")
        list.field("passwordFile", &self.passwordFile, .path, "A file with the user's password.")
        list.field(
            "passwordSecret", &self.passwordSecret, .object,
            "On Kubernetes, instead of passwordFile: a Secret with the password.")
        list.rule(
            "passwordSecret",
            message: self.passwordFile != nil && self.passwordSecret != nil ? "give either passwordFile or passwordSecret" : nil
        )
        list.field(
            "metricsURLs", &self.metricsURLs, .list(of: .endpoint),
            "Each member's --listen-metrics-urls, without a path, if the client URLs do not serve /metrics.",
            isOmitted: self.metricsURLs.isEmpty)
        list.rule("metricsURLs", message: self.metricsURLs.count <= 32 ? nil : "give at most 32 URLs")
        list.field(
            "quota", &self.quota, .quantity(Self.quotaRange),
            "The --quota-backend-bytes of members that do not report it. It does not change their quota.")
        list.field(
            "clearNoSpace", &self.clearNoSpace, .bool,
            "After a NOSPACE alarm, defragment, compact all history if that is not enough, and clear the alarm.",
            isOmitted: !self.clearNoSpace)
        list.field(
            "hostFiles", &self.hostFiles, .list(of: .path),
            "Files and directories of the controller's host to back up, encrypted. Only a spec file may name them.",
            isOmitted: self.hostFiles.isEmpty)
        list.rule(
            "hostFiles",
            message: self.hostFiles.count <= 64 && self.hostFiles.allSatisfy { $0.hasPrefix("/") }
                ? nil : "give at most 64 absolute paths")
    }
}

extension EtcdClusterSpec {
    /// Refuses the fields that need ownership of the members. Defaults pass, because Kubernetes fills them in.
    func checkExternal(_ list: inout Fields) {
        guard let external else { return }
        let defaults = EtcdClusterSpec()
        let isSet: KeyValuePairs<String, Bool> = [
            "replicas": self.replicas != defaults.replicas, "storage": self.storage != defaults.storage,
            "options": self.options != defaults.options, "tls": self.tls != nil, "auth": self.auth != nil,
            "recovery": self.recovery != defaults.recovery, "bootstrap": self.bootstrap != nil,
            "deletionPolicy": self.deletionPolicy != defaults.deletionPolicy,
            "hibernated": self.hibernated, "standby": self.standby != nil,
        ]
        for (field, isSet) in isSet where isSet {
            list.rule(field, message: "cannot be set for an external cluster, because Quorate does not run its members")
        }
        let isEncrypted = self.backup?.encryption?.recipients.isEmpty == false
        list.rule(
            "external",
            message: external.hostFiles.isEmpty || isEncrypted
                ? nil : "hostFiles are stored only encrypted: add spec.backup.encryption.recipients")
        let hasFiles = !external.hostFiles.isEmpty || ExternalSpec.fileFields.contains { external[keyPath: $0.value] != nil }
        list.rule(
            "external", "runtime",
            message: hasFiles && self.runtime.kubernetes != nil
                ? "on Kubernetes, a spec cannot name the operator's files: use clientSecret and passwordSecret" : nil)
    }
}
