/// One condition of a transaction: what `target` of the keys of `[key, rangeEnd)` is compared to.
package struct Compare: ListedMessage {
    package var result = CompareResult.equal
    package var target = CompareTarget.version
    package var key: [UInt8] = []
    /// What the target is compared to. When it is another target's, or missing, it counts as zero or empty.
    package var operand: Operand?
    package var rangeEnd: [UInt8] = []

    package init() {}

    package init(
        result: CompareResult = .equal, target: CompareTarget = .version, key: [UInt8] = [], operand: Operand? = nil,
        rangeEnd: [UInt8] = []
    ) {
        self.result = result
        self.target = target
        self.key = key
        self.operand = operand
        self.rangeEnd = rangeEnd
    }

    /// Compares the number of puts since the key was created; 0 when it does not exist.
    package static func version(of key: [UInt8], _ result: CompareResult, _ version: Int64) -> Compare {
        Compare(result: result, target: .version, key: key, operand: .version(version))
    }

    /// Compares the revision that created the key; 0 when it does not exist.
    package static func createRevision(of key: [UInt8], _ result: CompareResult, _ revision: Int64) -> Compare {
        Compare(result: result, target: .create, key: key, operand: .createRevision(revision))
    }

    /// Compares the revision that changed the key last; 0 when it does not exist.
    package static func modRevision(of key: [UInt8], _ result: CompareResult, _ revision: Int64) -> Compare {
        Compare(result: result, target: .mod, key: key, operand: .modRevision(revision))
    }

    /// Compares the value; false whatever the result asked for when the key does not exist.
    package static func value(of key: [UInt8], _ result: CompareResult, _ value: [UInt8]) -> Compare {
        Compare(result: result, target: .value, key: key, operand: .value(value))
    }

    /// Compares the lease; 0 when the key hangs on none or does not exist.
    package static func lease(of key: [UInt8], _ result: CompareResult, _ lease: Int64) -> Compare {
        Compare(result: result, target: .lease, key: key, operand: .lease(lease))
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.enumeration(1, "result", &self.result)
        try fields.enumeration(2, "target", &self.target)
        try fields.bytes(3, "key", &self.key)
        try fields.int64(4, "version", &self.versionOperand)
        try fields.int64(5, "create_revision", &self.createRevisionOperand)
        try fields.int64(6, "mod_revision", &self.modRevisionOperand)
        try fields.bytes(7, "value", &self.valueOperand)
        try fields.int64(8, "lease", &self.leaseOperand)
        try fields.bytes(64, "range_end", &self.rangeEnd)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.result = try reader.enumeration()
        case 2: self.target = try reader.enumeration()
        case 3: self.key = try reader.bytes()
        case 4: self.operand = .version(try reader.int64())
        case 5: self.operand = .createRevision(try reader.int64())
        case 6: self.operand = .modRevision(try reader.int64())
        case 7: self.operand = .value(try reader.bytes())
        case 8: self.operand = .lease(try reader.int64())
        case 64: self.rangeEnd = try reader.bytes()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.enumeration(1, self.result)
        writer.enumeration(2, self.target)
        writer.bytes(3, self.key)
        switch self.operand {
        case .version(let version): writer.int64(4, version, always: true)
        case .createRevision(let revision): writer.int64(5, revision, always: true)
        case .modRevision(let revision): writer.int64(6, revision, always: true)
        case .value(let value): writer.bytes(7, value, always: true)
        case .lease(let lease): writer.int64(8, lease, always: true)
        case nil: break
        }
        writer.bytes(64, self.rangeEnd)
    }

    private var versionOperand: Int64? {
        get { if case .version(let value) = self.operand { value } else { nil } }
        set { if let newValue { self.operand = .version(newValue) } }
    }

    private var createRevisionOperand: Int64? {
        get { if case .createRevision(let value) = self.operand { value } else { nil } }
        set { if let newValue { self.operand = .createRevision(newValue) } }
    }

    private var modRevisionOperand: Int64? {
        get { if case .modRevision(let value) = self.operand { value } else { nil } }
        set { if let newValue { self.operand = .modRevision(newValue) } }
    }

    private var valueOperand: [UInt8]? {
        get { if case .value(let value) = self.operand { value } else { nil } }
        set { if let newValue { self.operand = .value(newValue) } }
    }

    private var leaseOperand: Int64? {
        get { if case .lease(let value) = self.operand { value } else { nil } }
        set { if let newValue { self.operand = .lease(newValue) } }
    }

    /// How the key's side must stand to the operand.
    package enum CompareResult: Int32, NamedValue {
        case equal = 0
        case greater, less, notEqual

        package static var fullName: String { "etcdserverpb.Compare.CompareResult" }
        package static var names: [String] { ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"] }
    }

    /// What is compared.
    package enum CompareTarget: Int32, NamedValue {
        case version = 0
        case create, mod, value, lease

        package static var fullName: String { "etcdserverpb.Compare.CompareTarget" }
        package static var names: [String] { ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"] }
    }

    /// The other side of the comparison (`target_union`).
    package enum Operand: Sendable, Hashable {
        case version(Int64)
        case createRevision(Int64)
        case modRevision(Int64)
        case value([UInt8])
        case lease(Int64)
    }
}

/// One operation of a transaction. One that says nothing reads as a range without a key, which no server accepts.
package enum RequestOp: ListedMessage {
    case range(RangeRequest)
    case put(PutRequest)
    case deleteRange(DeleteRangeRequest)
    case txn(TxnRequest)

    package init() {
        self = .range(RangeRequest())
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "request_range", &self.range)
        try fields.message(2, "request_put", &self.put)
        try fields.message(3, "request_delete_range", &self.deleteRange)
        try fields.message(4, "request_txn", &self.txn)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self = .range(try reader.message())
        case 2: self = .put(try reader.message())
        case 3: self = .deleteRange(try reader.message())
        case 4: self = .txn(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        switch self {
        case .range(let request): writer.message(1, request)
        case .put(let request): writer.message(2, request)
        case .deleteRange(let request): writer.message(3, request)
        case .txn(let request): writer.message(4, request)
        }
    }

    private var range: RangeRequest? {
        get { if case .range(let value) = self { value } else { nil } }
        set { if let newValue { self = .range(newValue) } }
    }

    private var put: PutRequest? {
        get { if case .put(let value) = self { value } else { nil } }
        set { if let newValue { self = .put(newValue) } }
    }

    private var deleteRange: DeleteRangeRequest? {
        get { if case .deleteRange(let value) = self { value } else { nil } }
        set { if let newValue { self = .deleteRange(newValue) } }
    }

    private var txn: TxnRequest? {
        get { if case .txn(let value) = self { value } else { nil } }
        set { if let newValue { self = .txn(newValue) } }
    }
}

/// What one operation of a transaction came to.
package enum ResponseOp: ListedMessage {
    case range(RangeResponse)
    case put(PutResponse)
    case deleteRange(DeleteRangeResponse)
    case txn(TxnResponse)

    package init() {
        self = .range(RangeResponse())
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "response_range", &self.range)
        try fields.message(2, "response_put", &self.put)
        try fields.message(3, "response_delete_range", &self.deleteRange)
        try fields.message(4, "response_txn", &self.txn)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self = .range(try reader.message())
        case 2: self = .put(try reader.message())
        case 3: self = .deleteRange(try reader.message())
        case 4: self = .txn(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        switch self {
        case .range(let response): writer.message(1, response)
        case .put(let response): writer.message(2, response)
        case .deleteRange(let response): writer.message(3, response)
        case .txn(let response): writer.message(4, response)
        }
    }

    private var range: RangeResponse? {
        get { if case .range(let value) = self { value } else { nil } }
        set { if let newValue { self = .range(newValue) } }
    }

    private var put: PutResponse? {
        get { if case .put(let value) = self { value } else { nil } }
        set { if let newValue { self = .put(newValue) } }
    }

    private var deleteRange: DeleteRangeResponse? {
        get { if case .deleteRange(let value) = self { value } else { nil } }
        set { if let newValue { self = .deleteRange(newValue) } }
    }

    private var txn: TxnResponse? {
        get { if case .txn(let value) = self { value } else { nil } }
        set { if let newValue { self = .txn(newValue) } }
    }
}

/// When every comparison holds does `success`, else `failure`, as one change.
package struct TxnRequest: ListedMessage {
    package var compare: [Compare] = []
    package var success: [RequestOp] = []
    package var failure: [RequestOp] = []

    package init() {}

    package init(compare: [Compare] = [], success: [RequestOp] = [], failure: [RequestOp] = []) {
        self.compare = compare
        self.success = success
        self.failure = failure
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "compare", &self.compare)
        try fields.message(2, "success", &self.success)
        try fields.message(3, "failure", &self.failure)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.compare.append(try reader.message())
        case 2: self.success.append(try reader.message())
        case 3: self.failure.append(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.message(1, self.compare)
        writer.message(2, self.success)
        writer.message(3, self.failure)
    }
}

/// What a transaction came to: one response for each operation of the branch taken.
package struct TxnResponse: ListedMessage {
    package var header = ResponseHeader()
    /// Whether the comparisons held.
    package var succeeded: Bool = false
    package var responses: [ResponseOp] = []

    package init() {}

    package init(header: ResponseHeader = ResponseHeader(), succeeded: Bool = false, responses: [ResponseOp] = []) {
        self.header = header
        self.succeeded = succeeded
        self.responses = responses
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "header", &self.header)
        try fields.bool(2, "succeeded", &self.succeeded)
        try fields.message(3, "responses", &self.responses)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.succeeded = try reader.bool()
        case 3: self.responses.append(try reader.message())
        default: try reader.skip()
        }
    }

    /// The header is always there. That of a transaction within another is empty, as etcd's is, and clients that look into it
    /// without asking whether there is one find it.
    package func encode(into writer: inout ProtoWriter) {
        writer.message(1, self.header)
        writer.bool(2, self.succeeded)
        writer.message(3, self.responses)
    }
}
