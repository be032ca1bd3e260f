extension EtcdError {
    /// The errors of etcd that callers distinguish. Many share a gRPC code, so only the text identifies them, and this is the
    /// only place that reads it. A raw value is the text without the name of the Go package.
    ///
    /// Source: etcd's `api/v3rpc/rpctypes/error.go` and `server/auth/store.go`.
    package enum Kind: String, Sendable {
        case compacted = "required revision has been compacted"
        case noSpace = "database space exceeded"
        /// The limit of gRPC, not that of etcd. The full text includes the sizes.
        case messageTooLarge = "larger than max"

        case notSupportedForLearner = "rpc not supported for learner"
        case learnerNotReady = "can only promote a learner member which is in sync with leader"
        case unhealthyCluster = "unhealthy cluster"
        case notCapable = "not capable"

        case invalidDowngradeTarget = "invalid downgrade target version"
        case downgradeInProgress = "cluster has a downgrade job in progress"
        case noDowngradeInProgress = "no inflight downgrade job"

        case authNotEnabled = "authentication is not enabled"
        case authFailed = "authentication failed, invalid user ID or password"
        case userEmpty = "user name is empty"
        case userNotFound = "user name not found"
        case roleAlreadyExists = "role name already exists"
        case permissionDenied = "permission denied"
        case invalidAuthToken = "invalid auth token"
        case oldAuthRevision = "revision of auth store is old"
    }

    /// Which of etcd's errors this is; nil for any other error.
    package var kind: Kind? {
        if self.code == .resourceExhausted, self.message.contains(Kind.messageTooLarge.rawValue) { return .messageTooLarge }
        guard let prefix = Self.packagePrefixes.first(where: { self.message.hasPrefix($0) }) else { return nil }
        let text = String(self.message.dropFirst(prefix.count))
        return Kind(rawValue: text) ?? Self.synonyms[text]
    }

    /// The error that a canceled watch reports. etcd formats some as Go prints them: `rpc error: code = … desc = …`.
    package init(watchCancelReason reason: String) {
        self.init(.aborted, reason.firstRange(of: " desc = ").map { String(reason[$0.upperBound...]) } ?? reason)
        if self.kind == .permissionDenied { self.code = .permissionDenied }
        if self.needsLogin { self.code = .unauthenticated }
    }

    /// Whether an answer of etcd's peer API, which is plain text, reports this error.
    package static func mentions(_ kind: Kind, in body: [UInt8]) -> Bool {
        String(decoding: body, as: UTF8.self).contains(kind.rawValue)
    }

    /// Whether etcd's own client library knows the error by its text, and so replaces it with one that has no gRPC code.
    package var losesCodeInClient: Bool { self.message.hasPrefix("etcdserver: ") && self.kind != .notSupportedForLearner }

    /// Maintenance calls return the errors of etcd's inner packages untranslated, with the code `unknown`.
    private static let packagePrefixes = ["etcdserver: mvcc: ", "etcdserver: ", "mvcc: ", "auth: "]

    /// The wording of the package `auth`, where it differs.
    private static let synonyms: [String: Kind] = [
        "user not found": .userNotFound, "revision in header is old": .oldAuthRevision,
        "authentication failed, password was given for no password user": .authFailed,
    ]
}

extension StatusResponse {
    /// Whether the member knows of an alarm. etcd lists each among the errors, as `memberID:1 alarm:NOSPACE`.
    package var reportsAlarm: Bool { self.errors.contains { $0.contains("alarm:") } }
}
