@testable import EtcdWire
import Platform
import Testing

@Suite("Lists of fields")
struct ListedMessageTests {
    static let types = Messages.types.compactMap { $0 as? any ListedMessage.Type }

    @Test("Each message has the fields of etcd's .proto files, and protobuf's own bytes")
    func fields() throws {
        func check<Message: ListedMessage>(_ type: Message.Type) throws {
            let (names, bytes) = try #require(vectors["\(type)"], "\(type)")
            var message = Message()
            var filler = Filler()
            message.visit(&filler)
            #expect(filler.names == names, "\(type)")
            #expect(message.encoded() == bytes, "\(type)")
            #expect(try Message(decoding: bytes) == message, "\(type)")
        }
        for type in Self.types { try check(type) }
        #expect(Self.types.count == vectors.count)
    }

    @Test("Messages with a codec of their own are read and written as by their lists")
    func codecs() {
        func check<Message: ListedMessage>(_ type: Message.Type, _ random: inout SeededRandom) {
            let message = Messages.sample(type, &random)
            let bytes = message.encoded()
            #expect(ByList(message: message).encoded() == bytes, "\(type)")
            // Fields come twice, and the last one may be cut.
            var input = bytes + Messages.sample(type, &random).encoded()
            input.removeLast(min(input.count, Int.random(in: 0...2, using: &random)))
            let own = Result { () throws(WireError) in try Message(decoding: input) }
            let listed = Result { () throws(WireError) in try ByList<Message>(decoding: input).message }
            #expect(own == listed, "\(type)")
        }
        var random = SeededRandom(seed: 20_260_102)
        for _ in 0..<30 {
            for type in Self.types { check(type, &random) }
        }
    }

    @Test("Every value of an enum has a name")
    func names() {
        func check<Value: NamedValue>(_: Value.Type) {
            #expect(Value.allCases.map(\.rawValue) == Array(0..<Int32(Value.names.count)), "\(Value.fullName)")
            for value in Value.allCases { #expect(Value(name: value.name) == value) }
            #expect(Value(name: "") == nil)
        }
        let types: [any NamedValue.Type] = [
            RangeRequest.SortOrder.self, RangeRequest.SortTarget.self, Compare.CompareResult.self, Compare.CompareTarget.self,
            WatchCreateRequest.FilterType.self, WatchEvent.EventType.self, AlarmType.self, AlarmRequest.AlarmAction.self,
            DowngradeRequest.DowngradeAction.self, Permission.PermissionType.self,
        ]
        for type in types { check(type) }
    }

    @Test("Every method has a path of its own")
    func methods() throws {
        #expect(Set(APIMethod.all.map(\.path)).count == APIMethod.all.count)
        #expect(Set(APIMethod.all.map(\.gatewayPath)).count == APIMethod.all.count)
        let range = try #require(APIMethod.all.first { $0.path == "/etcdserverpb.KV/Range" })
        #expect(range.gatewayPath == "kv/range" && range.form == .unary)
        #expect(range.request == RangeRequest.self && range.response == RangeResponse.self)
    }
}

/// A message by its list alone, whatever codec it has.
private struct ByList<Message: ListedMessage>: ListedMessage {
    var message = Message()

    mutating func visit<Fields: MessageFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try self.message.visit(&fields)
    }
}

/// Sets each field to its number, enums to their last value, and repeated fields to one value; but leaves out repeated messages
/// that are two levels down, for messages of transactions hold one another.
private struct Filler: MessageFields {
    var names: [String] = []
    var depth = 0

    mutating func bytes(_ number: Int, _ name: StaticString, _ value: inout [UInt8]) {
        self.names.append(name.description)
        value = Array("\(number)".utf8)
    }

    mutating func bytes(_ number: Int, _ name: StaticString, _ value: inout [UInt8]?) {
        self.names.append(name.description)
        value = Array("\(number)".utf8)
    }

    mutating func bytes(_ number: Int, _ name: StaticString, _ values: inout [[UInt8]]) {
        self.names.append(name.description)
        values = [Array("\(number)".utf8)]
    }

    mutating func string(_ number: Int, _ name: StaticString, _ value: inout String) {
        self.names.append(name.description)
        value = "\(number)"
    }

    mutating func string(_ number: Int, _ name: StaticString, _ values: inout [String]) {
        self.names.append(name.description)
        values = ["\(number)"]
    }

    mutating func int64(_ number: Int, _ name: StaticString, _ value: inout Int64) {
        self.names.append(name.description)
        value = Int64(number)
    }

    mutating func int64(_ number: Int, _ name: StaticString, _ value: inout Int64?) {
        self.names.append(name.description)
        value = Int64(number)
    }

    mutating func uint64(_ number: Int, _ name: StaticString, _ value: inout UInt64) {
        self.names.append(name.description)
        value = UInt64(number)
    }

    mutating func uint32(_ number: Int, _ name: StaticString, _ value: inout UInt32) {
        self.names.append(name.description)
        value = UInt32(number)
    }

    mutating func bool(_: Int, _ name: StaticString, _ value: inout Bool) {
        self.names.append(name.description)
        value = true
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ value: inout Value) {
        self.names.append(name.description)
        value = Array(Value.allCases).last ?? value
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ values: inout [Value]) {
        self.names.append(name.description)
        values = Array(Value.allCases).suffix(1)
    }

    mutating func message<Message: ListedMessage>(_: Int, _ name: StaticString, _ value: inout Message) {
        self.names.append(name.description)
        value = self.filled()
    }

    mutating func message<Message: ListedMessage>(_: Int, _ name: StaticString, _ value: inout Message?) {
        self.names.append(name.description)
        value = self.filled()
    }

    mutating func message<Message: ListedMessage>(_: Int, _ name: StaticString, _ values: inout [Message]) {
        self.names.append(name.description)
        if self.depth < 2 { values = [self.filled()] }
    }

    private func filled<Message: ListedMessage>() -> Message {
        var message = Message()
        var inner = Filler(depth: self.depth + 1)
        message.visit(&inner)
        return message
    }
}

/// By message: the names of its fields, and what protobuf writes when a ``Filler`` has set them. Made by protobuf's own library
/// for Python from the `.proto` files of etcd 3.6.4.
private let vectors: [String: (names: [String], bytes: [UInt8])] = {
    var all: [String: (names: [String], bytes: [UInt8])] = [:]
    for line in table.split(separator: "\n") {
        let words = line.split(separator: " ")
        all[String(words[0].dropLast())] = (words.dropFirst().prefix { $0 != "=" }.map(String.init), [])
        if let hex = words.last, hex != "=" { all[String(words[0].dropLast())]?.bytes = GoldenTests.bytes(String(hex)) }
    }
    return all
}()

private let table = """
    AlarmMember: memberID alarm = 08011002
    AlarmRequest: action memberID alarm = 080210021802
    AlarmResponse: header alarms = 0a080801100218032004120408011002
    AuthRoleGetResponse: header perm = 0a080801100218032004120808021201321a0133
    AuthRoleGrantPermissionRequest: name perm = 0a0131120808021201321a0133
    AuthRoleListResponse: header roles = 0a080801100218032004120132
    AuthRoleRevokePermissionRequest: role key range_end = 0a01311201321a0133
    AuthStatusResponse: header enabled authRevision = 0a08080110021803200410011803
    AuthUserAddRequest: name password options hashedPassword = 0a01311201321a020801220134
    AuthUserChangePasswordRequest: name password hashedPassword = 0a01311201321a0133
    AuthUserGetResponse: header roles = 0a080801100218032004120132
    AuthUserGrantRoleRequest: user role = 0a0131120132
    AuthUserListResponse: header users = 0a080801100218032004120132
    AuthUserRevokeRoleRequest: name role = 0a0131120132
    AuthenticateRequest: name password = 0a0131120132
    AuthenticateResponse: header token = 0a080801100218032004120132
    CampaignRequest: name lease value = 0a013110021a0133
    CampaignResponse: header leader = 0a080801100218032004120a0a013112013218032004
    ClusterMemberAttrSetRequest: member_ID member_attributes = 080112060a0131120132
    ClusterVersionSetRequest: ver = 0a0131
    CompactionRequest: revision physical = 08011001
    Compare: result target key version create_revision mod_revision value lease range_end = 080310041a013340088204023634
    DeleteRangeRequest: key range_end prev_kv = 0a01311201321801
    DeleteRangeResponse: header deleted prev_kvs = 0a08080110021803200410021a0e0a01311002180320042a01353006
    DowngradeInfo: enabled targetVersion = 0801120132
    DowngradeInfoSetRequest: enabled ver = 0801120132
    DowngradeRequest: action version = 0802120132
    DowngradeResponse: header version = 0a080801100218032004120132
    DowngradeVersionTestRequest: ver = 0a0131
    EmptyMessage: =
    HashKVRequest: revision = 0801
    HashKVResponse: header hash compact_revision hash_revision = 0a080801100218032004100218032004
    HashResponse: header hash = 0a0808011002180320041002
    HeaderResponse: header = 0a080801100218032004
    InternalAuthenticateRequest: name password simple_token = 0a01311201321a0133
    KeyValue: key create_revision mod_revision version value lease = 0a01311002180320042a01353006
    LeaderKey: name key rev lease = 0a013112013218032004
    LeaderRequest: name = 0a0131
    LeaderResponse: header kv = 0a080801100218032004120e0a01311002180320042a01353006
    LeaseCheckpoint: ID remaining_TTL = 08011002
    LeaseCheckpointRequest: checkpoints = 0a0408011002
    LeaseGrantRequest: TTL ID = 08011002
    LeaseGrantResponse: header ID TTL error = 0a08080110021803200410021803220134
    LeaseInternalRequest: LeaseTimeToLiveRequest = 0a0408011001
    LeaseInternalResponse: LeaseTimeToLiveResponse = 0a130a0808011002180320041002180320042a0135
    LeaseKeepAliveRequest: ID = 0801
    LeaseKeepAliveResponse: header ID TTL = 0a08080110021803200410021803
    LeaseLeasesResponse: header leases = 0a08080110021803200412020801
    LeaseRecord: ID TTL RemainingTTL = 080110021803
    LeaseRevokeRequest: ID = 0801
    LeaseStatus: ID = 0801
    LeaseTimeToLiveRequest: ID keys = 08011001
    LeaseTimeToLiveResponse: header ID TTL grantedTTL keys = 0a0808011002180320041002180320042a0135
    LockRequest: name lease = 0a01311002
    LockResponse: header key = 0a080801100218032004120132
    Member: ID name peerURLs clientURLs isLearner = 08011201321a01332201342801
    MemberAddRequest: peerURLs isLearner = 0a01311001
    MemberAddResponse: header member members = 0a080801100218032004120d08011201321a013322013428011a0d08011201321a01332201342\
    801
    MemberAttributes: name client_urls = 0a0131120132
    MemberListRequest: linearizable = 0801
    MemberPromoteRequest: ID = 0801
    MemberRemoveRequest: ID = 0801
    MemberUpdateRequest: ID peerURLs = 0801120132
    MembersResponse: header members = 0a080801100218032004120d08011201321a01332201342801
    MembershipMember: ID raft_attributes member_attributes = 080112050a013110011a060a0131120132
    MoveLeaderRequest: targetID = 0801
    NameRequest: name = 0a0131
    Permission: permType key range_end = 08021201321a0133
    ProclaimRequest: leader value = 0a0a0a013112013218032004120132
    PutRequest: key value lease prev_kv ignore_value ignore_lease = 0a01311201321803200128013001
    PutResponse: header prev_kv = 0a080801100218032004120e0a01311002180320042a01353006
    RaftAttributes: peer_urls is_learner = 0a01311001
    RangeRequest: key range_end limit revision sort_order sort_target serializable keys_only count_only min_mod_revision \
    max_mod_revision min_create_revision max_create_revision = 0a01311201321803200428023004380140014801500a580b600c680d
    RangeResponse: header kvs more count = 0a080801100218032004120e0a01311002180320042a0135300618012004
    RequestOp: request_range request_put request_delete_range request_txn = \
    22180a0e080310041a013340088204023634120222001a022200
    ResignRequest: leader = 0a0a0a013112013218032004
    ResponseHeader: cluster_id member_id revision raft_term = 0801100218032004
    ResponseOp: response_range response_put response_delete_range response_txn = \
    221c0a08080110021803200410011a0e220c0a0808011002180320041001
    Role: name keyPermission = 0a0131120808021201321a0133
    RoleRequest: role = 0a0131
    SnapshotResponse: header remaining_bytes blob version = 0a08080110021803200410021a0133220134
    StatusResponse: header version dbSize leader raftIndex raftTerm raftAppliedIndex errors dbSizeInUse isLearner \
    storageVersion dbSizeQuota downgradeInfo = 0a08080110021803200412013218032004280530063807420138480950015a023131600c6a050\
    801120132
    TxnRequest: compare success failure = 0a0e080310041a013340088204023634120222001a022200
    TxnResponse: header succeeded responses = 0a08080110021803200410011a0e220c0a0808011002180320041001
    UnlockRequest: key = 0a0131
    User: name password roles options = 0a01311201321a013322020801
    UserAddOptions: no_password = 0801
    WatchCancelRequest: watch_id = 0801
    WatchCreateRequest: key range_end start_revision progress_notify filters prev_kv watch_id fragment = \
    0a0131120132180320012a0101300138074001
    WatchEvent: type kv prev_kv = 0801120e0a01311002180320042a013530061a0e0a01311002180320042a01353006
    WatchRequest: create_request cancel_request progress_request = 1a00
    WatchResponse: header watch_id created canceled compact_revision cancel_reason fragment events = \
    0a080801100218032004100218012001280532013638015a220801120e0a01311002180320042a013530061a0e0a01311002180320042a01353006
    """
