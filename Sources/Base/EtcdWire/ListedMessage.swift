/// A message whose fields stand in one list: number, name and kind. Its protobuf form and its JSON form come from that list.
///
///     public mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
///         try fields.header(&self.header)
///         try fields.int64(2, "ID", &self.id)
///     }
///
/// Numbers ascend. Names are those of etcd's `.proto` files, which JSON uses as they are. A message that is read or written
/// often has `decode` and `encode` of its own beside the list; a test holds the two against each other.
///
/// To write a message in another form, make a ``MessageFields`` that looks at each value, and visit a copy of the message. To
/// read one, make a `MessageFields` that sets those values that it has, and visit `Message()`. The alternatives of a oneof are
/// listed as optional fields: at most one has a value, and the last one set counts.
package protocol ListedMessage: WireMessage {
    mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure)
}

/// Something that goes through the fields of a message, and reads or sets their values.
///
/// A plain value is left out of what is written when it is the default (0, false, empty). An optional value is left out when it
/// is nil, and then only. A plain message is always written.
package protocol MessageFields {
    /// `Never` for those that cannot fail.
    associatedtype Failure: Error

    mutating func bytes(_ number: Int, _ name: StaticString, _ value: inout [UInt8]) throws(Failure)
    mutating func bytes(_ number: Int, _ name: StaticString, _ value: inout [UInt8]?) throws(Failure)
    mutating func bytes(_ number: Int, _ name: StaticString, _ values: inout [[UInt8]]) throws(Failure)
    mutating func string(_ number: Int, _ name: StaticString, _ value: inout String) throws(Failure)
    mutating func string(_ number: Int, _ name: StaticString, _ values: inout [String]) throws(Failure)
    mutating func int64(_ number: Int, _ name: StaticString, _ value: inout Int64) throws(Failure)
    mutating func int64(_ number: Int, _ name: StaticString, _ value: inout Int64?) throws(Failure)
    mutating func uint64(_ number: Int, _ name: StaticString, _ value: inout UInt64) throws(Failure)
    mutating func uint32(_ number: Int, _ name: StaticString, _ value: inout UInt32) throws(Failure)
    mutating func bool(_ number: Int, _ name: StaticString, _ value: inout Bool) throws(Failure)
    mutating func enumeration<Value: NamedValue>(_ number: Int, _ name: StaticString, _ value: inout Value) throws(Failure)
    mutating func enumeration<Value: NamedValue>(_ number: Int, _ name: StaticString, _ values: inout [Value]) throws(Failure)
    mutating func message<Message: ListedMessage>(_ number: Int, _ name: StaticString, _ value: inout Message) throws(Failure)
    mutating func message<Message: ListedMessage>(_ number: Int, _ name: StaticString, _ value: inout Message?) throws(Failure)
    mutating func message<Message: ListedMessage>(
        _ number: Int, _ name: StaticString, _ values: inout [Message]) throws(Failure)

    /// Field 1 of a response. It is left out when it is empty. What is here by default calls `message` with an optional value.
    mutating func header(_ value: inout ResponseHeader) throws(Failure)
}

extension MessageFields {
    package mutating func header(_ value: inout ResponseHeader) throws(Failure) {
        var present = value == ResponseHeader() ? nil : value
        try self.message(1, "header", &present)
        value = present ?? ResponseHeader()
    }
}

/// A value of an enum that has a name in etcd's `.proto` files.
package protocol NamedValue: RawRepresentable, Sendable, Hashable, CaseIterable where RawValue == Int32 {
    /// The enum's own: `etcdserverpb.RangeRequest.SortOrder`.
    static var fullName: String { get }
    /// By number, from 0 on.
    static var names: [String] { get }
}

extension NamedValue {
    package var name: String { Self.names[Int(self.rawValue)] }

    package init?(name: String) {
        guard let value = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = value
    }
}

extension ListedMessage {
    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        try self.visit(&reader)
        try reader.skipUnlessTaken()
    }

    package func encode(into writer: inout ProtoWriter) {
        var message = self
        message.visit(&writer)
    }
}

extension ProtoWriter: MessageFields {
    package mutating func bytes(_ number: Int, _: StaticString, _ value: inout [UInt8]) { self.bytes(number, value) }

    package mutating func bytes(_ number: Int, _: StaticString, _ value: inout [UInt8]?) {
        if let value { self.bytes(number, value, always: true) }
    }

    package mutating func bytes(_ number: Int, _: StaticString, _ values: inout [[UInt8]]) { self.bytes(number, values) }

    package mutating func string(_ number: Int, _: StaticString, _ value: inout String) { self.string(number, value) }

    package mutating func string(_ number: Int, _: StaticString, _ values: inout [String]) { self.string(number, values) }

    package mutating func int64(_ number: Int, _: StaticString, _ value: inout Int64) { self.int64(number, value) }

    package mutating func int64(_ number: Int, _: StaticString, _ value: inout Int64?) {
        if let value { self.int64(number, value, always: true) }
    }

    package mutating func uint64(_ number: Int, _: StaticString, _ value: inout UInt64) { self.uint64(number, value) }

    package mutating func uint32(_ number: Int, _: StaticString, _ value: inout UInt32) { self.uint32(number, value) }

    package mutating func bool(_ number: Int, _: StaticString, _ value: inout Bool) { self.bool(number, value) }

    package mutating func enumeration<Value: NamedValue>(_ number: Int, _: StaticString, _ value: inout Value) {
        self.enumeration(number, value)
    }

    package mutating func enumeration<Value: NamedValue>(_ number: Int, _: StaticString, _ values: inout [Value]) {
        self.enumerations(number, values)
    }

    package mutating func message<Message: ListedMessage>(_ number: Int, _: StaticString, _ value: inout Message) {
        self.message(number, value)
    }

    package mutating func message<Message: ListedMessage>(_ number: Int, _: StaticString, _ value: inout Message?) {
        self.message(number, value)
    }

    package mutating func message<Message: ListedMessage>(_ number: Int, _: StaticString, _ values: inout [Message]) {
        self.message(number, values)
    }

    package mutating func header(_ value: inout ResponseHeader) { self.header(value) }
}

/// Takes the value of the field that the reader stands at, and passes over the others.
extension ProtoReader: MessageFields {
    package mutating func bytes(_ number: Int, _: StaticString, _ value: inout [UInt8]) throws(WireError) {
        if self.take(number) { value = try self.bytes() }
    }

    package mutating func bytes(_ number: Int, _: StaticString, _ value: inout [UInt8]?) throws(WireError) {
        if self.take(number) { value = try self.bytes() }
    }

    package mutating func bytes(_ number: Int, _: StaticString, _ values: inout [[UInt8]]) throws(WireError) {
        if self.take(number) { values.append(try self.bytes()) }
    }

    package mutating func string(_ number: Int, _: StaticString, _ value: inout String) throws(WireError) {
        if self.take(number) { value = try self.string() }
    }

    package mutating func string(_ number: Int, _: StaticString, _ values: inout [String]) throws(WireError) {
        if self.take(number) { values.append(try self.string()) }
    }

    package mutating func int64(_ number: Int, _: StaticString, _ value: inout Int64) throws(WireError) {
        if self.take(number) { value = try self.int64() }
    }

    package mutating func int64(_ number: Int, _: StaticString, _ value: inout Int64?) throws(WireError) {
        if self.take(number) { value = try self.int64() }
    }

    package mutating func uint64(_ number: Int, _: StaticString, _ value: inout UInt64) throws(WireError) {
        if self.take(number) { value = try self.uint64() }
    }

    package mutating func uint32(_ number: Int, _: StaticString, _ value: inout UInt32) throws(WireError) {
        if self.take(number) { value = try self.uint32() }
    }

    package mutating func bool(_ number: Int, _: StaticString, _ value: inout Bool) throws(WireError) {
        if self.take(number) { value = try self.bool() }
    }

    package mutating func enumeration<Value: NamedValue>(
        _ number: Int, _: StaticString, _ value: inout Value
    ) throws(WireError) {
        if self.take(number) { value = try self.enumeration() }
    }

    package mutating func enumeration<Value: NamedValue>(
        _ number: Int, _: StaticString, _ values: inout [Value]
    ) throws(WireError) {
        if self.take(number) { try self.enumerations(into: &values) }
    }

    package mutating func message<Message: ListedMessage>(
        _ number: Int, _: StaticString, _ value: inout Message
    ) throws(WireError) {
        if self.take(number) { try self.merge(into: &value) }
    }

    package mutating func message<Message: ListedMessage>(
        _ number: Int, _: StaticString, _ value: inout Message?
    ) throws(WireError) {
        if self.take(number) { value = try self.message() }
    }

    package mutating func message<Message: ListedMessage>(
        _ number: Int, _: StaticString, _ values: inout [Message]
    ) throws(WireError) {
        if self.take(number) { values.append(try self.message()) }
    }

    package mutating func header(_ value: inout ResponseHeader) throws(WireError) {
        if self.take(1) { try self.merge(into: &value) }
    }
}
