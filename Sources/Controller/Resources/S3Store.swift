/// A bucket that speaks S3, and what of it is a cluster's.
public struct S3StoreSpec: Sendable, Hashable {
    /// `https://host:port`; the one of AWS when nil.
    public var endpoint: String?
    public var bucket: String
    /// `NAMESPACE/NAME` when nil; the whole bucket when empty.
    public var prefix: String?
    /// Asked of the store when nil.
    public var region: String?
    /// A file in the form of `~/.aws/credentials`; when nil the environment's keys, and then that file.
    public var credentialsFile: String?
    /// On Kubernetes, in place of `credentialsFile`.
    public var credentialsSecret: SecretNameSpec?
    /// What suits the endpoint when nil.
    public var addressing: S3Addressing?
    /// PEM; the authorities that the system trusts when nil.
    public var caFile: String?
    /// On Kubernetes, instead of `caFile`: a Secret with the key `ca.crt`.
    package var caSecret: SecretNameSpec?
    /// Nil leaves encryption at rest to the bucket's default.
    public var serverSideEncryption: S3ServerSideEncryption?
    public var kmsKeyID: String?

    public init(bucket: String) {
        self.bucket = bucket
    }
}

/// Where a request names the bucket.
public enum S3Addressing: String, Sendable, Hashable, CaseIterable {
    /// `https://host/bucket/name`
    case path = "Path"
    /// `https://bucket.host/name`
    case host = "Host"
}

/// How the store is asked to encrypt objects at rest.
public enum S3ServerSideEncryption: String, Sendable, Hashable, CaseIterable {
    /// With keys that the store manages (SSE-S3).
    case managed = "AES256"
    /// With a key in KMS (SSE-KMS).
    case kms = "aws:kms"
}
