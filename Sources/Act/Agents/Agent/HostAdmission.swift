package import Resources
package import StateStore

/// Which machine an ``EtcdHost`` is about: the id that its agent made for its directory. A name and an address may pass to
/// another machine.
let machineAnnotation = "quorate.dev/machine"

/// What becomes of a machine that wants to join under a name.
///
/// A machine that is lost may come back with its members, and those would serve what they had. So its entry goes only where
/// that cannot be: another machine has its address, or it never had members. Else the entry stays under another name, until
/// the machine answers and its members are stopped.
enum HostAdmission: Hashable {
    case create
    /// Writes the entry in place of the one under its name.
    /// - Parameters:
    ///   - former: That one, as it stays.
    ///   - remark: What the person at the machine should know.
    case replace(EtcdHost, former: EtcdHost?, remark: String?)
    /// Says what a person can do.
    case refuse(String)

    /// - Parameters:
    ///   - wish: The entry that the machine would have.
    ///   - all: The entries that there are.
    ///   - hadMembers: Whether members were last seen on the machine of that name.
    init(of request: EtcdHost, among all: [EtcdHost], hadMembers: Bool) {
        let name = request.metadata.name
        if let other = all.first(where: { $0.hasAddress(of: request) && !$0.isOver(for: request) }) {
            let remedy =
                other.metadata.deletionTimestamp == nil
                ? "omit --name, or first run  quorate delete host \(other.metadata.name)"
                : "run  quorate agent  without --join, and join again once `quorate get hosts` does not list it"
            self = .refuse("the host at \(other.spec.address) has joined as \(other.metadata.name): \(remedy)")
            return
        }
        guard let known = all.first(where: { $0.metadata.name == name }) else {
            self = .create
            return
        }
        let isDeleted = known.metadata.deletionTimestamp != nil
        if known.isSame(as: request) || known.spec.address == request.spec.address {
            self = .replace(
                isDeleted ? request : known.renewed(by: request), former: nil, remark: known.remark(on: request, hadMembers))
        } else if isDeleted {
            self = .replace(request, former: hadMembers ? known.former : nil, remark: hadMembers ? known.farewell : nil)
        } else {
            let other = "\(name) is another host, at \(known.spec.address)"
            self = .refuse(
                known.status.ready
                    ? "\(other), which responds: give this one another --name"
                    : "\(other), which does not respond: if it is permanently lost, run  quorate delete host "
                        + "\(name)  and try again; otherwise give this one another --name")
        }
    }
}

extension EtcdHost {
    private var machine: String? { self.metadata.annotations[machineAnnotation] }

    fileprivate func isSame(as other: EtcdHost) -> Bool { self.machine != nil && self.machine == other.machine }

    /// Whether this is the entry of another name at the same address.
    fileprivate func hasAddress(of other: EtcdHost) -> Bool {
        self.spec.address == other.spec.address && self.metadata.name != other.metadata.name
    }

    /// Whether another machine may have this one's address.
    fileprivate func isOver(for other: EtcdHost) -> Bool {
        // One that answers is being emptied.
        self.metadata.deletionTimestamp != nil && !self.isSame(as: other) && !self.status.ready
    }

    /// The entry with what the machine says of itself now.
    fileprivate func renewed(by request: EtcdHost) -> EtcdHost {
        var host = self
        host.spec.address = request.spec.address
        host.metadata.labels.merge(request.metadata.labels) { $1 }
        host.metadata.annotations[machineAnnotation] = request.machine ?? self.machine
        return host
    }

    fileprivate func remark(on request: EtcdHost, _ hadMembers: Bool) -> String? {
        guard hadMembers, self.spec.address != request.spec.address else { return nil }
        return "its members are still reached at \(self.spec.address): they are replaced one at a time"
    }

    /// This entry under a name of its own.
    fileprivate var former: EtcdHost {
        var host = self
        let part = (self.machine ?? self.metadata.uid).lowercased().filter { $0.isASCII && ($0.isLetter || $0.isNumber) }
        host.metadata.name = DerivedName.name(self.metadata.name, part.isEmpty ? "former" : String(part.prefix(8)))
        host.metadata.resourceVersion = ""
        return host
    }

    fileprivate var farewell: String {
        "the former \(self.metadata.name), at \(self.spec.address), is listed as \(self.former.metadata.name) "
            + "until it responds and its members are stopped"
    }
}

extension ObjectStore {
    /// Enters a machine that joins, in place of a former one of its name where that is safe; see ``HostAdmission``.
    ///
    /// - Returns: What the person at the machine should know.
    /// - Throws: A refusal that says what to do.
    package func admit(_ request: EtcdHost) async throws(ObjectStoreError) -> String? {
        while true {
            let all = try await self.list(EtcdHost.self).items
            let places = try await self.places(on: request.metadata.name).filter { !$0.members.isEmpty }
            let known = all.first { $0.metadata.name == request.metadata.name }
            let hadMembers = !places.isEmpty || (known?.status.members ?? 0) > 0
            do throws(ObjectStoreError) {
                let admission = HostAdmission(of: request, among: all, hadMembers: hadMembers)
                if case .refuse(let reason) = admission { throw ObjectStoreError(.refused, key: request.storeKey, reason) }
                for other in all where other.hasAddress(of: request) {
                    // What answers there from now on is this machine.
                    for record in try await self.places(on: other.metadata.name) { _ = try await self.delete(record) }
                    _ = try await self.delete(other)
                }
                guard case .replace(var host, let former, let remark) = admission else {
                    _ = try await self.create(request)
                    return nil
                }
                if let known, known.metadata.deletionTimestamp != nil, !known.isSame(as: request) {
                    // Members that were on the former machine are not on this one.
                    if let former { try await self.createUnlessThere(former) }
                    for record in places {
                        if let former { try await self.createUnlessThere(record.moved(to: former.metadata.name)) }
                        _ = try await self.delete(record)
                    }
                }
                host.modRevision = known?.modRevision ?? 0
                _ = try await self.update(host)
                return remark
            } catch {
                // The controller writes how the machine is at any time.
                guard error.code == .conflict || error.code == .alreadyExists || error.code == .notFound else { throw error }
            }
        }
    }

    private func places(on host: String) async throws(ObjectStoreError) -> [MemberLocationsRecord] {
        try await self.list(MemberLocationsRecord.self, prefix: "\(MemberLocationsRecord.keyPrefix)\(host)/").items
    }

    /// After an interrupted try it is there.
    func createUnlessThere(_ object: some StoredObject) async throws(ObjectStoreError) {
        do throws(ObjectStoreError) { _ = try await self.create(object) } catch {
            if error.code != .alreadyExists { throw error }
        }
    }
}
