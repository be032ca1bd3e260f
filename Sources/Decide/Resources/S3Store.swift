internal import Platform

/// A bucket that speaks S3, and what of it is a cluster's.
package struct S3StoreSpec: Sendable, Hashable, Fielded {
    /// `https://host:port`; the one of AWS when nil.
    package var endpoint: String?
    package var bucket: String
    /// `NAMESPACE/NAME` when nil; the whole bucket when empty.
    package var prefix: String?
    /// Asked of the store when nil.
    package var region: String?
    /// A file in the form of `~/.aws/credentials`; when nil the environment's keys, and then that file.
    package var credentialsFile: String?
    /// On Kubernetes, in place of `credentialsFile`.
    package var credentialsSecret: SecretNameSpec?
    /// What suits the endpoint when nil.
    package var addressing: S3Addressing?
    /// PEM; the authorities that the system trusts when nil.
    package var caFile: String?
    /// On Kubernetes, instead of `caFile`: a Secret with the key `ca.crt`.
    package var caSecret: SecretNameSpec?
    /// Nil leaves encryption at rest to the bucket's default.
    package var serverSideEncryption: S3ServerSideEncryption?
    package var kmsKeyID: String?

    package init(bucket: String) {
        self.bucket = bucket
    }

    package static var blank: S3StoreSpec { S3StoreSpec(bucket: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("endpoint", &self.endpoint, .s3Endpoint, "The store's URL, without the bucket. The default is AWS.")
        list.field("bucket", &self.bucket, .bucket, "The bucket's name. It must exist.", .required)
        list.field(
            "prefix", &self.prefix, .s3Prefix,
            "The prefix of the cluster's objects. The default is the cluster's NAMESPACE/NAME.")
        list.field("region", &self.region, .region, "The bucket's region. If omitted, it is discovered.")
        list.field(
            "credentialsFile", &self.credentialsFile, .path(expandsHome: true),
            "A credentials file in the format of ~/.aws/credentials. The default is the controller's environment.")
        list.field(
            "credentialsSecret", &self.credentialsSecret, .object,
            "On Kubernetes, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, instead of the operator's credentials.")
        list.rule(
            "credentialsSecret", "credentialsFile",
            message: self.credentialsSecret != nil && self.credentialsFile != nil
                ? "give either credentialsSecret or credentialsFile" : nil)
        list.field(
            "addressing", &self.addressing, .choice,
            "Whether the bucket is named in the Path or the Host of requests. The default is Host for AWS, and "
                + "Path for other stores.")
        list.field(
            "caFile", &self.caFile, .path(expandsHome: true),
            "The CA certificates to trust, in PEM. The default is the system's CAs.")
        list.field("caSecret", &self.caSecret, .object, "On Kubernetes, instead of caFile: a Secret with ca.crt.")
        list.rule(
            "caSecret", "caFile", message: self.caSecret != nil && self.caFile != nil ? "give either caSecret or caFile" : nil)
        list.field(
            "serverSideEncryption", &self.serverSideEncryption, .choice,
            "Has the store encrypt objects at rest, with AES256 or aws:kms.")
        list.field(
            "kmsKeyId", &self.kmsKeyID,
            .text { !$0.isEmpty && $0.utf8.allSatisfy { (0x21..<0x7F).contains($0) } ? nil : "must be a KMS key's ID or ARN" },
            "The ID or ARN of the key for aws:kms.")
        list.rule(
            "kmsKeyId", "serverSideEncryption",
            message: self.kmsKeyID != nil && self.serverSideEncryption != .kms ? "requires serverSideEncryption: aws:kms" : nil)
        list.rule("endpoint", "bucket", message: self.bucketInEndpoint)
        list.warning(
            self.caSecret == nil ? "caFile" : "caSecret",
            message: (self.caFile != nil || self.caSecret != nil) && self.endpoint?.hasPrefix("http://") == true
                ? "has no effect if endpoint starts with http://" : nil)
    }

    /// Requests would name the bucket twice. A host may have the bucket's name, though: then `addressing: Path` says so.
    private var bucketInEndpoint: String? {
        guard let endpoint, self.addressing != .path, case (let scheme?, let host) = URLParts.splitScheme(endpoint) else {
            return nil
        }
        guard host.hasPrefix("\(self.bucket).") else { return nil }
        let rest = host.dropFirst(self.bucket.count + 1)
        return "must not start with the bucket's name: write \(scheme)://\(rest), or set "
            + "addressing: Path if that is the host's own name"
    }
}

/// Where a request names the bucket.
package enum S3Addressing: String, Sendable, Hashable, CaseIterable {
    /// `https://host/bucket/name`
    case path = "Path"
    /// `https://bucket.host/name`
    case host = "Host"
}

/// How the store is asked to encrypt objects at rest.
package enum S3ServerSideEncryption: String, Sendable, Hashable, CaseIterable {
    /// With keys that the store manages (SSE-S3).
    case managed = "AES256"
    /// With a key in KMS (SSE-KMS).
    case kms = "aws:kms"
}

extension Format where Value == String {
    /// What every store that speaks S3 takes.
    fileprivate static var bucket: Format {
        .text(schema: ["pattern": "^[a-z0-9][-.a-z0-9]{1,61}[a-z0-9]$"]) { text in
            let labels = text.split(separator: ".", omittingEmptySubsequences: false)
            let isName =
                (3...63).contains(text.utf8.count) && labels.allSatisfy { isLabel($0, isLowercase: true) } && !isIPv4(text)
            if isName { return nil }
            return "must be the name of a bucket: 3 to 63 lower-case letters, digits, - and ., a letter or digit first and last"
        }
    }

    fileprivate static var s3Prefix: Format {
        .text(schema: ["pattern": "^([-_.A-Za-z0-9]+(/[-_.A-Za-z0-9]+)*)?$", "maxLength": 512]) { text in
            let isPlain = text.utf8.allSatisfy { isAlphanumeric($0) || [0x2D, 0x2E, 0x2F, 0x5F].contains($0) }
            let parts = text.split(separator: "/")
            guard isPlain, text.utf8.count <= 512, !parts.contains("."), !parts.contains("..") else {
                return "must be at most 512 letters, digits, -, _ and ., with / between its parts"
            }
            let right = parts.joined(separator: "/")
            return right == text ? nil : "must have single / between its parts, and none at its ends: write \(quoted(right))"
        }
    }

    fileprivate static var region: Format {
        .text(schema: ["pattern": "^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?$", "maxLength": 63]) { text in
            isLabel(text, isLowercase: false) ? nil : "must be a region such as eu-central-1"
        }
    }

    /// `https://host:port`, or the same with `http`.
    fileprivate static var s3Endpoint: Format {
        .text(schema: ["pattern": "^https?://[^/?#@]+$"]) { text in
            guard let scheme = ["https://", "http://"].first(where: { text.hasPrefix($0) }) else {
                return text.contains("://") || !isAuthority(text[...])
                    ? "must be an address such as https://s3.eu-central-1.amazonaws.com"
                    : "must start with https:// or http://: write https://\(text)"
            }
            let rest = text.dropFirst(scheme.utf8.count)
            let authority = rest.prefix { !"/?#".contains($0) }
            if authority.contains("@") {
                return "must not contain a user: put credentials in credentialsFile or the environment"
            }
            guard isAuthority(authority) else { return "must have a host, and optionally a port from 1 to 65535" }
            return authority.endIndex == text.endIndex
                ? nil : "must end after the host: write \(scheme)\(authority), and put the rest in bucket and prefix"
        }
    }
}

/// A host or an address, an IPv6 one in brackets, with or without a port.
private func isAuthority(_ text: Substring) -> Bool {
    URLParts(text).map { $0.scheme == nil && $0.isHostAndPortOnly } ?? false
}
