package import Platform

extension ProcessRuntime {
    package func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation {
        let directory = try cluster.memberDirectory(member)
        let deadline = self.clock.uptime() + .seconds(10)
        while true {
            if let record = try self.record(in: directory, of: cluster) { return record.place(in: directory) }
            guard let registry = self.registry else {
                return try self.makePlace(for: member, in: directory, of: cluster, security).place(in: directory)
            }
            if let lock = try registry.tryLock() {
                // Check again: another process may have made the place while it held the lock.
                var record = try self.record(in: directory, of: cluster)
                if record == nil { record = try self.makePlace(for: member, in: directory, of: cluster, security) }
                try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
                guard let record else { continue }
                return record.place(in: directory)
            }
            guard self.clock.uptime() < deadline else {
                throw RuntimeError(.noPort, "the port registry \(registry.directory) has been locked for 10 s")
            }
            try await self.pause(.milliseconds(5))
        }
    }

    private func makePlace(
        for member: String, in directory: MemberDirectory, of cluster: RuntimeConfiguration, _ security: MemberSecurity?
    ) throws(RuntimeError) -> MemberRecord {
        guard try self.processes(on: [directory.data]).isEmpty else {
            throw RuntimeError(.refused, "a process is running on \(directory.data), which is not a member's directory")
        }
        // Data without a place is of unknown origin. It is kept, but not under this member's name.
        if try !directory.isEmpty(on: self.disk) {
            _ = try self.moveAside(directory, name: "\(member)-unknown", of: cluster)
        }
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory.path) }
        if let registry = self.registry, let former = try self.adoptedPredecessor(of: member, in: cluster) {
            var record = MemberRecord(
                name: member, host: former.host, clientPort: former.clientPort, peerPort: former.peerPort,
                created: self.clock.now().description, owner: cluster.owner)
            record.security = security
            record.taken = former.taken
            record.taken?.dataDirectory = directory.data
            record.user = former.user
            try directory.write(record, on: self.disk)
            try registry.renew(record, of: directory)
            return record
        }
        let inheritance = try self.inheritance(in: cluster)
        let ports: (client: Int, peer: Int)?
        if let wanted = cluster.ports {
            let next = wanted.next(besides: Set(try self.allPlaces(of: cluster).map(\.record.clientPort)))
            ports = try self.registry?.reserve(next, for: directory, of: cluster.uid, host: cluster.host)
        } else {
            ports = try self.registry?.reserve(
                for: directory, of: cluster.uid, host: cluster.host,
                preferring: self.vacatedClientPorts(for: member, in: cluster))
        }
        let listenAddresses = self.settings.listenAddresses
        var record = MemberRecord(
            name: member, host: cluster.host, clientPort: ports?.client ?? listenAddresses?.client ?? 0,
            peerPort: ports?.peer ?? listenAddresses?.peer ?? 0,
            created: self.clock.now().description, owner: cluster.owner)
        record.security = security
        record.user = inheritance.user
        record.program = inheritance.program
        try directory.write(record, on: self.disk)
        return record
    }

    /// The client ports of the cluster's former members on this host, which clients may still be configured with. The most
    /// recently removed come first; among those that one restore removed, the member of the same name does.
    private func vacatedClientPorts(for member: String, in cluster: RuntimeConfiguration) throws(RuntimeError) -> [Int] {
        let used = try self.allPlaces(of: cluster).flatMap { [$0.record.clientPort, $0.record.peerPort] }
        let removed = ((try? self.listRemoved(of: cluster))?.data ?? []).sorted { $0.movedAt > $1.movedAt }
        let namesakes = removed.filter { $0.member == member && $0.label == removed.first?.label }
        return (namesakes + removed).compactMap { try? MemberDirectory(path: $0.path).record(on: self.disk)?.clientPort }
            .filter { !used.contains($0) }
    }

    /// A member that was adopted in place and moved aside by the last restore, and whose addresses no member has now. Its
    /// clients know those addresses, so the restored cluster must have them.
    private func adoptedPredecessor(of member: String, in cluster: RuntimeConfiguration) throws(RuntimeError) -> MemberRecord? {
        guard let label = cluster.restoreLabel else { return nil }
        let present = try self.allPlaces(of: cluster).compactMap { try? $0.directory.record(on: self.disk) }
        let former = try self.listRemoved(of: cluster).data.filter { $0.label == label }
            .compactMap { try? MemberDirectory(path: $0.path).record(on: self.disk) }
            .filter { old in old.taken != nil && !present.contains { ($0.host, $0.clientPort) == (old.host, old.clientPort) } }
        return former.first { $0.name == member } ?? former.first
    }

    package func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) {
        let directory = try cluster.memberDirectory(member)
        guard try self.record(in: directory, of: cluster) != nil else {
            throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
        }
        let lock = try await self.lock(directory)
        guard var record = try directory.record(on: self.disk) else {
            throw RuntimeError(.refused, "the directory of \(member) disappeared while its certificates were written")
        }
        // Without new ones it keeps its own, and trusts others beside.
        if certificates.server.isEmpty, record.certificates == nil {
            throw RuntimeError(
                .refused, "\(member) needs a certificate, but the CA's key is lost: replace the CA first")
        }
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory.certificates) }
        // A process that is to use the new certificates must find the authorities that come with them.
        let files = [
            (directory.authorities(certificates.mark.trust), certificates.authorities),
            (directory.serverCertificate, certificates.server), (directory.peerCertificate, certificates.peer),
        ]
        for (path, text) in files where !text.isEmpty {
            try self.replace(path, with: text, for: record.user?.ifSwitchable)
        }
        record.certificates = certificates.mark
        try directory.write(record, on: self.disk)
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
    }

    /// Writes ``MemberDirectory/peerAuthorities`` if a member is to start with it. Only certificates are copied, because the
    /// member's user may have no right to read anything else in those files.
    func combinePeerAuthorities(
        of security: MemberSecurity?, in directory: MemberDirectory, for user: UnixUser?
    ) throws(RuntimeError) {
        guard let security, security.otherPeerFiles != nil else { return }
        let (begin, end) = ("-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----")
        var combined = ""
        for path in security.trustedPeerFiles.compactMap({ $0.authorities(in: directory) }) {
            let bytes = try RuntimeError.onDisk { () throws(DiskError) in try self.disk.contents(of: path, limit: 1 << 24) }
            let parts = String(decoding: bytes ?? [], as: UTF8.self).split(separator: end, omittingEmptySubsequences: false)
            let certificates = parts.dropLast().compactMap { part in part.firstRange(of: begin).map { part[$0.lowerBound...] } }
            guard !certificates.isEmpty else {
                throw RuntimeError(
                    .startFailed, "\(path) is missing or has no certificate: the old and the new peer CA are both needed")
            }
            for certificate in certificates { combined += "\(certificate)\(end)\n" }
        }
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.makeDirectory(directory.certificates) }
        try self.replace(directory.peerAuthorities, with: combined, for: user)
    }

    package func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String?
    {
        let directory = try cluster.memberDirectory(member)
        guard try RuntimeError.onDisk({ () throws(DiskError) in try self.disk.stat(directory.path) }) != nil else { return nil }
        _ = try self.record(in: directory, of: cluster)
        let lock = try await self.lock(directory)
        guard try self.table.scan(for: [directory.data]).isEmpty else {
            throw RuntimeError(.refused, "\(member) is still running: stop it first")
        }
        let safe = String(label.map { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "." || $0 == "_") ? $0 : "-" })
        let record = try self.record(in: directory, of: cluster)
        let path = try self.moveAside(directory, name: "\(member)-\(safe)", of: cluster)
        if let record { try self.registry?.free(record, of: directory) }
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
        self.forget(directory)
        return path
    }

    /// Renames a member's directory into `removed`, under a name that ends with the time.
    private func moveAside(
        _ directory: MemberDirectory, name: String, of cluster: RuntimeConfiguration
    ) throws(RuntimeError) -> String {
        let removed = try cluster.removedDirectory()
        let time = self.clock.now().description.filter { $0 != "-" && $0 != ":" }
        return try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.makeDirectory(removed)
            let base = "\(removed)/\(name)-\(time)"
            var path = base
            var number = 2
            while try self.disk.stat(path) != nil {
                path = "\(base)-\(number)"
                number += 1
            }
            try self.disk.rename(directory.path, to: path)
            try self.disk.syncDirectory(removed)
            try self.disk.syncDirectory(Runtimes.directory(of: removed))
            return path
        }
    }

    package func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try self.requireTerm(of: cluster)
        let members = try await self.members(of: cluster)
        if let running = members.first(where: { $0.pid != nil }) {
            throw RuntimeError(.refused, "\(running.place.name) is still running: stop all members of \(cluster.name) first")
        }
        // Move it aside first, so that a half-deleted member is never taken for a whole one after a crash.
        for member in members { _ = try await self.retire(member.place.name, of: cluster, label: "deleted") }
        try self.removeRecord(of: cluster)
        let path = try cluster.directory()
        let removed = try cluster.removedDirectory()
        let moved = try self.movedAside(of: cluster)
        try RuntimeError.onDisk { () throws(DiskError) in
            guard try self.disk.stat(path) != nil else { return }
            for path in moved { try self.disk.removeTree(path) }
            if try self.disk.stat(removed) != nil, try self.disk.list(removed).isEmpty { try self.disk.remove(removed) }
            // The runtime does not delete what others put there.
            if try self.disk.list(path).isEmpty { try self.disk.remove(path) } else { try self.disk.syncDirectory(path) }
        }
    }

    /// What was moved aside of this cluster.
    private func movedAside(of cluster: RuntimeConfiguration) throws(RuntimeError) -> [String] {
        let removed = try cluster.removedDirectory()
        let names = try self.disk.names(in: removed)
        var paths: [String] = []
        for directory in names.map({ MemberDirectory(path: "\(removed)/\($0)") }) {
            // One that cannot be read may be another's.
            guard let record = try? directory.record(on: self.disk) else { continue }
            if case .foreign = try self.claim(of: cluster, on: record, in: directory) { continue }
            paths.append(directory.path)
        }
        return paths
    }

    // MARK: - Locks

    /// The lock that a controller holds while it starts a member, moves it aside, or changes its record. Closing it, or
    /// dropping the last reference, releases it.
    func lock(_ directory: MemberDirectory) async throws(RuntimeError) -> any DiskFile {
        let deadline = self.clock.uptime() + .seconds(10)
        while true {
            if let lock = try self.tryLock(directory) { return lock }
            guard self.clock.uptime() < deadline else {
                throw RuntimeError(.refused, "\(directory.path) has been locked by another controller for 10 s")
            }
            try await self.pause(.milliseconds(5))
        }
    }

    private func tryLock(_ directory: MemberDirectory) throws(RuntimeError) -> (any DiskFile)? {
        try RuntimeError.onDisk { () throws(DiskError) in
            let file = try self.disk.open(directory.path + "/lock", .create)
            return try file.tryLock() ? file : nil
        }
    }

    /// Changes a member's record. Does nothing while another controller holds the lock: the next observation tries again.
    func updateRecord(of directory: MemberDirectory, _ change: (inout MemberRecord) -> Void) throws(RuntimeError) {
        guard let lock = try self.tryLock(directory), var record = try directory.record(on: self.disk) else { return }
        change(&record)
        try directory.write(record, on: self.disk)
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
    }

    // MARK: - Data that others write

    package func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? {
        let directory = try cluster.memberDirectory(member)
        guard let record = try self.record(in: directory, of: cluster) else {
            throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
        }
        if try self.holds(origin, directory, record) { return nil }
        try self.refuseUnlessEmpty(directory, member)
        return DataRequest(place: record.place(in: directory), directory: try self.makeRoom(in: directory))
    }

    package func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with written: String, report: RestoredData
    ) async throws(RuntimeError) {
        let directory = try cluster.memberDirectory(member)
        guard let record = try self.record(in: directory, of: cluster) else {
            throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
        }
        if try self.holds(origin, directory, record) { return }
        try self.refuseUnlessEmpty(directory, member)
        try RuntimeError.onDisk { () throws(DiskError) in try self.disk.syncTree(written) }
        let lock = try await self.lock(directory)
        try self.refuseUnlessEmpty(directory, member)
        guard var current = try directory.record(on: self.disk) else {
            throw RuntimeError(.refused, "the directory of \(member) disappeared while its data was written")
        }
        // Write the record first, so that it always describes the data in place.
        current.origin = origin
        current.originReport = report
        current.stopped = true
        try directory.write(current, on: self.disk)
        try RuntimeError.onDisk { () throws(DiskError) in
            try self.disk.rename(written, to: directory.data)
            try self.disk.syncDirectory(directory.path)
        }
        current.ran = true
        try directory.write(current, on: self.disk)
        try RuntimeError.onDisk { () throws(DiskError) in try lock.close() }
    }

    /// Whether a member has data of this origin, so that there is nothing to fill.
    package func holds(
        _ origin: DataOrigin, _ member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> Bool {
        let directory = try cluster.memberDirectory(member)
        guard let record = try self.look(at: directory, of: cluster) else { return false }
        return try self.holds(origin, directory, record)
    }

    private func holds(
        _ origin: DataOrigin, _ directory: MemberDirectory, _ record: MemberRecord
    ) throws(RuntimeError) -> Bool {
        try directory.dataState(ran: record.ran, on: self.disk) == .present && record.origin == origin
    }

    private func refuseUnlessEmpty(_ directory: MemberDirectory, _ member: String) throws(RuntimeError) {
        guard try self.table.scan(for: [directory.data]).isEmpty else {
            throw RuntimeError(.refused, "\(member) is still running: stop it first")
        }
        guard try directory.isEmpty(on: self.disk) else {
            throw RuntimeError(.refused, "\(directory.data) holds data: retire \(member) first")
        }
    }

    /// An unused path beside the data directory. Removes what an earlier attempt left.
    private func makeRoom(in directory: MemberDirectory) throws(RuntimeError) -> String {
        let prefix = "restore-"
        return try RuntimeError.onDisk { () throws(DiskError) in
            for name in try self.disk.list(directory.path) where name.hasPrefix(prefix) {
                try self.disk.removeTree(directory.path + "/" + name)
            }
            return "\(directory.path)/\(prefix)\(self.clock.now().nanoseconds)"
        }
    }
}
