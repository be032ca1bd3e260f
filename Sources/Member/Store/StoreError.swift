/// Why a request was refused: a gRPC status code, and etcd's own words for it, which is what clients tell errors apart by.
/// Or, where ``isFatal``, why the store cannot go on.
package struct StoreError: Error, Hashable, CustomStringConvertible {
    /// A gRPC status code.
    package var code: Int
    package var message: String
    /// Whether what the store stands on is damaged, or could not be read or written: nothing may be committed any more, and
    /// nothing the store says from now on can be relied on. The message names the file and the place in it.
    package var isFatal = false

    package init(code: Int, message: String) {
        self.code = code
        self.message = message
    }

    package var description: String {
        self.message
    }

    /// What the store stands on is damaged, or could not be read or written.
    package static func fatal(_ message: String) -> StoreError {
        var error = StoreError(code: 15, message: message)
        error.isFatal = true
        return error
    }

    private static func invalid(_ message: String) -> StoreError { StoreError(code: 3, message: "etcdserver: \(message)") }
    private static func failed(_ message: String) -> StoreError { StoreError(code: 9, message: "etcdserver: \(message)") }
    private static func notFound(_ message: String) -> StoreError { StoreError(code: 5, message: "etcdserver: \(message)") }
    private static func outOfRange(_ message: String) -> StoreError { StoreError(code: 11, message: "etcdserver: \(message)") }

    static let emptyKey = Self.invalid("key is not provided")
    static let keyNotFound = Self.invalid("key not found")
    static let valueProvided = Self.invalid("value is provided")
    static let leaseProvided = Self.invalid("lease is provided")
    static let tooManyOps = Self.invalid("too many operations in txn request")
    static let duplicateKey = Self.invalid("duplicate key given in txn request")
    package static let requestTooLarge = Self.invalid("request is too large")
    package static let compacted = Self.outOfRange("mvcc: required revision has been compacted")
    package static let futureRevision = Self.outOfRange("mvcc: required revision is a future revision")
    package static let noSpace = StoreError(code: 8, message: "etcdserver: mvcc: database space exceeded")
    package static let corrupt = StoreError(code: 15, message: "etcdserver: corrupt cluster")
    static let leaseNotFound = Self.notFound("requested lease not found")
    static let leaseExists = Self.failed("lease already exists")
    static let leaseTTLTooLarge = Self.outOfRange("too large lease TTL")

    // Members.
    package static let memberExists = Self.failed("member ID already exist")
    package static let memberNotFound = Self.notFound("member not found")
    package static let peerURLExists = Self.failed("Peer URLs already exists")
    package static let memberNotLearner = Self.failed("can only promote a learner member")
    package static let tooManyLearners = Self.failed("too many learner members in cluster")
    package static let notEnoughStarted = Self.failed("re-configuration failed due to not enough started members")

    // Users and roles.
    static let rootUserNotExist = Self.failed("root user does not exist")
    static let rootRoleNotExist = Self.failed("root user does not have root role")
    static let userExists = Self.failed("user name already exists")
    package static let userEmpty = Self.invalid("user name is empty")
    package static let userNotFound = Self.failed("user name not found")
    static let roleExists = Self.failed("role name already exists")
    static let roleNotFound = Self.failed("role name not found")
    static let roleEmpty = Self.invalid("role name is empty")
    package static let authFailed = Self.invalid("authentication failed, invalid user ID or password")
    /// etcd's words for a user that has no password where one is needed.
    package static let noPasswordUser = StoreError(
        code: 2, message: "auth: authentication failed, password was given for no password user")
    static let permissionNotGiven = Self.invalid("permission not given")
    package static let permissionDenied = StoreError(code: 7, message: "etcdserver: permission denied")
    static let roleNotGranted = Self.failed("role is not granted to the user")
    static let permissionNotGranted = Self.failed("permission is not granted to the role")
    package static let authNotEnabled = Self.failed("authentication is not enabled")
    static let invalidAuthManagement = Self.invalid("invalid auth management")
    package static let invalidAuthToken = StoreError(code: 16, message: "etcdserver: invalid auth token")
    package static let authOldRevision = Self.invalid("revision of auth store is old")

    /// A log entry of a kind that this store does not know; etcd has no such error, it stops.
    package static let unknownRequest = StoreError(code: 12, message: "etcdserver: not implemented apply")
}
