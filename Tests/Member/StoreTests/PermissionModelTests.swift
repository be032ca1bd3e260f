import EtcdWire
import Platform
import Store
import Testing

/// Users, roles and permissions as plainly as they can be told: a set of keys for each permission.
private struct PlainPermissions {
    /// Keys are one byte; ranges begin and end at them.
    static let keys = 1...12 as ClosedRange<UInt8>

    private struct Granted {
        var start: UInt8
        var end: [UInt8]
        var type: Permission.PermissionType

        func isSame(_ start: UInt8, _ end: [UInt8]) -> Bool { self.start == start && self.end == end }
    }

    private var users: [String: Set<String>] = [:]
    private var roles: [String: [Granted]] = [:]

    static func keys(_ start: UInt8, _ end: [UInt8]) -> Set<UInt8> {
        Set(Self.keys.filter { end.isEmpty ? $0 == start : $0 >= start && (end == [0] || $0 < end[0]) })
    }

    /// - Returns: Whether it changes anything, or counts as if it did.
    mutating func apply(_ operation: InternalRaftRequest.Operation) -> Bool {
        switch operation {
        case .authUserAdd(let request):
            guard self.users[request.name] == nil else { return false }
            self.users[request.name] = []
        case .authUserDelete(let request): return self.users.removeValue(forKey: request.name) != nil
        case .authUserGrantRole(let request):
            guard self.users[request.user] != nil, self.roles[request.role] != nil else { return false }
            return self.users[request.user]?.insert(request.role).inserted ?? false
        case .authUserRevokeRole(let request): return self.users[request.name]?.remove(request.role) != nil
        case .authRoleAdd(let request):
            guard self.roles[request.name] == nil else { return false }
            self.roles[request.name] = []
        case .authRoleDelete(let request):
            guard self.roles.removeValue(forKey: request.role) != nil else { return false }
            for user in self.users.keys { self.users[user]?.remove(request.role) }
        case .authRoleGrantPermission(let request):
            guard let granted = request.perm, self.roles[request.name] != nil else { return false }
            guard !Self.keys(granted.key[0], granted.rangeEnd).isEmpty else { return false }
            self.grant(Granted(start: granted.key[0], end: granted.rangeEnd, type: granted.permType), to: request.name)
        case .authRoleRevokePermission(let request):
            let count = self.roles[request.role]?.count
            self.roles[request.role]?.removeAll { $0.isSame(request.key[0], request.rangeEnd) }
            return self.roles[request.role]?.count != count
        default: return false
        }
        return true
    }

    /// etcd changes what one of the same bounds permits only where it is the first that begins there.
    private mutating func grant(_ granted: Granted, to role: String) {
        let first = self.roles[role]?.firstIndex { $0.start == granted.start }
        if let first, self.roles[role]?[first].isSame(granted.start, granted.end) == true {
            self.roles[role]?[first].type = granted.type
        } else {
            self.roles[role]?.append(granted)
        }
    }

    func permits(_ user: String, _ wanted: Permission.PermissionType, _ start: UInt8, _ end: [UInt8]) -> Bool {
        let granted = (self.users[user] ?? []).flatMap { self.roles[$0] ?? [] }
            .filter { $0.type == wanted || $0.type == .readWrite }
        let keys = Self.keys(start, end)
        let all = granted.reduce(into: Set<UInt8>()) { $0.formUnion(Self.keys($1.start, $1.end)) }
        // Without an end there are keys above all that are tried.
        let isOpen = end != [0] || granted.contains { $0.end == [0] }
        // Between two keys stand others, so that single ones make no range.
        let wide = granted.filter { !$0.end.isEmpty }.reduce(into: Set<UInt8>()) { $0.formUnion(Self.keys($1.start, $1.end)) }
        return !keys.isEmpty && keys.isSubset(of: end.isEmpty ? all : wide) && isOpen
    }
}

@Suite struct PermissionModelTests {
    private static func operation(_ random: inout SeededRandom) -> InternalRaftRequest.Operation {
        let user = ["anna", "bob", "eve"].randomElement(using: &random) ?? ""
        let role = ["r", "s", "t"].randomElement(using: &random) ?? ""
        let (start, end) = Self.bounds(&random)
        let type = [Permission.PermissionType.read, .write, .readWrite].randomElement(using: &random) ?? .read
        switch Int.random(in: 0..<16, using: &random) {
        case 0, 1: return .authUserAdd(AuthUserAddRequest(name: user, options: UserAddOptions(noPassword: true)))
        case 2: return .authUserDelete(AuthUserDeleteRequest(name: user))
        case 3, 4, 5: return .authUserGrantRole(AuthUserGrantRoleRequest(user: user, role: role))
        case 6: return .authUserRevokeRole(AuthUserRevokeRoleRequest(name: user, role: role))
        case 7, 8: return .authRoleAdd(AuthRoleAddRequest(name: role))
        case 9: return .authRoleDelete(AuthRoleDeleteRequest(role: role))
        case 10: return .authRoleRevokePermission(AuthRoleRevokePermissionRequest(role: role, key: [start], rangeEnd: end))
        default:
            let permission = Permission(permType: type, key: [start], rangeEnd: end)
            return .authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: role, perm: permission))
        }
    }

    private static func bounds(_ random: inout SeededRandom) -> (start: UInt8, end: [UInt8]) {
        let start = UInt8.random(in: 1...8, using: &random)
        if random.chance(0.4) { return (start, []) }
        // One in so many has no keys.
        return (start, random.chance(0.1) ? [0] : [UInt8.random(in: 3...9, using: &random)])
    }

    @Test("Whatever is done about users and roles, a read or write is permitted as a plain model says", arguments: 1...8)
    func model(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var store = try Store(backend: MemoryBackend())
        var model = PlainPermissions()
        func apply(_ operation: InternalRaftRequest.Operation, _ store: inout Store) {
            let request = InternalRaftRequest(operation: operation, header: store.rootHeader)
            _ = store.apply(request, index: store.appliedIndex + 1, term: 1, uptime: .zero)
        }
        apply(.authUserAdd(AuthUserAddRequest(name: "root", options: UserAddOptions(noPassword: true))), &store)
        apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")), &store)
        apply(.authEnable(AuthEnableRequest()), &store)
        var permitted = 0
        for step in 0..<600 {
            let (operation, revision) = (Self.operation(&random), store.authRevision)
            apply(operation, &store)
            let (isCounted, found) = (model.apply(operation), store.authRevision)
            #expect(found == revision + (isCounted ? 1 : 0), "seed \(seed), step \(step): \(operation)")
            for user in ["anna", "bob", "eve"] {
                let (start, end) = Self.bounds(&random)
                guard !PlainPermissions.keys(start, end).isEmpty else { continue }
                let asker = RequestHeader(username: user, authRevision: found)
                let isRead = random.chance(0.5)
                var refusal: StoreError?
                do throws(StoreError) {
                    let range = RangeRequest(key: [start], rangeEnd: end)
                    let deletion = DeleteRangeRequest(key: [start], rangeEnd: end)
                    try store.authorize(isRead ? .range(range) : .deleteRange(deletion), by: asker)
                } catch {
                    refusal = error
                }
                let isPermitted = model.permits(user, isRead ? .read : .write, start, end)
                permitted += isPermitted ? 1 : 0
                #expect(
                    refusal == (isPermitted ? nil : .permissionDenied),
                    "seed \(seed), step \(step): \(user), \(isRead), \(start) to \(end)")
            }
        }
        #expect(permitted > 50, "seed \(seed)")
    }
}
