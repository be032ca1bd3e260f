/// Opens a watch on `[key, rangeEnd)`; see ``RangeRequest`` for the bounds.
package struct WatchCreateRequest: ListedMessage {
    package var key: [UInt8] = []
    package var rangeEnd: [UInt8] = []
    /// The first revision to tell of; 0 for what comes next.
    package var startRevision: Int64 = 0
    /// Whether to send an empty response now and then when nothing changes.
    package var progressNotify: Bool = false
    package var filters: [FilterType] = []
    /// Whether events carry the key as it was.
    package var prevKv: Bool = false
    /// The id to use on this stream; 0 to be given one.
    package var watchID: Int64 = 0
    /// Whether one revision's events may be split over responses.
    package var fragment: Bool = false

    package init() {}

    package init(
        key: [UInt8] = [], rangeEnd: [UInt8] = [], startRevision: Int64 = 0, progressNotify: Bool = false,
        filters: [FilterType] = [], prevKv: Bool = false, watchID: Int64 = 0, fragment: Bool = false
    ) {
        self.key = key
        self.rangeEnd = rangeEnd
        self.startRevision = startRevision
        self.progressNotify = progressNotify
        self.filters = filters
        self.prevKv = prevKv
        self.watchID = watchID
        self.fragment = fragment
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.bytes(1, "key", &self.key)
        try fields.bytes(2, "range_end", &self.rangeEnd)
        try fields.int64(3, "start_revision", &self.startRevision)
        try fields.bool(4, "progress_notify", &self.progressNotify)
        try fields.enumeration(5, "filters", &self.filters)
        try fields.bool(6, "prev_kv", &self.prevKv)
        try fields.int64(7, "watch_id", &self.watchID)
        try fields.bool(8, "fragment", &self.fragment)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.key = try reader.bytes()
        case 2: self.rangeEnd = try reader.bytes()
        case 3: self.startRevision = try reader.int64()
        case 4: self.progressNotify = try reader.bool()
        case 5: try reader.enumerations(into: &self.filters)
        case 6: self.prevKv = try reader.bool()
        case 7: self.watchID = try reader.int64()
        case 8: self.fragment = try reader.bool()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.key)
        writer.bytes(2, self.rangeEnd)
        writer.int64(3, self.startRevision)
        writer.bool(4, self.progressNotify)
        writer.enumerations(5, self.filters)
        writer.bool(6, self.prevKv)
        writer.int64(7, self.watchID)
        writer.bool(8, self.fragment)
    }

    /// What to leave out.
    package enum FilterType: Int32, NamedValue {
        case noPut = 0
        case noDelete

        package static var fullName: String { "etcdserverpb.WatchCreateRequest.FilterType" }
        package static var names: [String] { ["NOPUT", "NODELETE"] }
    }
}

/// Ends a watch.
package struct WatchCancelRequest: ListedMessage {
    package var watchID: Int64 = 0

    package init() {}

    package init(watchID: Int64 = 0) {
        self.watchID = watchID
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.int64(1, "watch_id", &self.watchID)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.watchID = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.watchID)
    }
}

/// What a watch has to tell.
package struct WatchResponse: ListedMessage {
    package var header = ResponseHeader()
    /// -1 when the response is about the whole stream.
    package var watchID: Int64 = 0
    package var created: Bool = false
    package var canceled: Bool = false
    /// When canceled because the history asked for is gone: the revision it is gone up to.
    package var compactRevision: Int64 = 0
    package var cancelReason: String = ""
    /// Whether more events of the same revision follow in the next response.
    package var fragment: Bool = false
    package var events: [WatchEvent] = []

    package init() {}

    package init(
        header: ResponseHeader = ResponseHeader(), watchID: Int64 = 0, created: Bool = false, canceled: Bool = false,
        compactRevision: Int64 = 0, cancelReason: String = "", fragment: Bool = false, events: [WatchEvent] = []
    ) {
        self.header = header
        self.watchID = watchID
        self.created = created
        self.canceled = canceled
        self.compactRevision = compactRevision
        self.cancelReason = cancelReason
        self.fragment = fragment
        self.events = events
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.header(&self.header)
        try fields.int64(2, "watch_id", &self.watchID)
        try fields.bool(3, "created", &self.created)
        try fields.bool(4, "canceled", &self.canceled)
        try fields.int64(5, "compact_revision", &self.compactRevision)
        try fields.string(6, "cancel_reason", &self.cancelReason)
        try fields.bool(7, "fragment", &self.fragment)
        try fields.message(11, "events", &self.events)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.header)
        case 2: self.watchID = try reader.int64()
        case 3: self.created = try reader.bool()
        case 4: self.canceled = try reader.bool()
        case 5: self.compactRevision = try reader.int64()
        case 6: self.cancelReason = try reader.string()
        case 7: self.fragment = try reader.bool()
        case 11: self.events.append(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.header(self.header)
        writer.int64(2, self.watchID)
        writer.bool(3, self.created)
        writer.bool(4, self.canceled)
        writer.int64(5, self.compactRevision)
        writer.string(6, self.cancelReason)
        writer.bool(7, self.fragment)
        writer.message(11, self.events)
    }
}

/// What a client says on a watch stream. A request that says nothing reads as `progress`, which harms nobody.
package enum WatchRequest: ListedMessage {
    case create(WatchCreateRequest)
    case cancel(WatchCancelRequest)
    case progress(WatchProgressRequest)

    package init() {
        self = .progress(WatchProgressRequest())
    }

    package mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.message(1, "create_request", &self.create)
        try fields.message(2, "cancel_request", &self.cancel)
        try fields.message(3, "progress_request", &self.progress)
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self = .create(try reader.message())
        case 2: self = .cancel(try reader.message())
        case 3: self = .progress(try reader.message())
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        switch self {
        case .create(let request): writer.message(1, request)
        case .cancel(let request): writer.message(2, request)
        case .progress(let request): writer.message(3, request)
        }
    }

    private var create: WatchCreateRequest? {
        get { if case .create(let value) = self { value } else { nil } }
        set { if let newValue { self = .create(newValue) } }
    }

    private var cancel: WatchCancelRequest? {
        get { if case .cancel(let value) = self { value } else { nil } }
        set { if let newValue { self = .cancel(newValue) } }
    }

    private var progress: WatchProgressRequest? {
        get { if case .progress(let value) = self { value } else { nil } }
        set { if let newValue { self = .progress(newValue) } }
    }
}
