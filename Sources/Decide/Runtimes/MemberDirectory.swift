internal import FoundationEssentials
internal import Platform

/// The record of a member's place, in `place.json` in its directory.
struct MemberRecord: Codable, Hashable, Sendable {
    var name: String
    var host: String
    var clientPort: Int
    var peerPort: Int
    /// RFC 3339.
    var created: String
    /// Nil in an older place, which has no mark.
    var owner: DirectoryOwner?
    /// The engine's version when it was last started.
    var engineVersion: String?
    /// Whether data was ever seen here. If so and there is none now, it is lost.
    var ran = false
    /// Whether the controller stopped it, so that it did not end by itself.
    var stopped = false
    /// The origin of restored data, and the report of that restore.
    var origin: DataOrigin?
    var originReport: RestoredData?
    /// See ``RuntimeConfiguration/completedRestores``.
    var completedRestores: [String]?
    /// How it was last started, or is to be started first.
    var security: MemberSecurity?
    var certificates: MemberCertificates.Mark?
    /// With what it was last started, so that it can be started again where no controller is.
    var lastStart: Start?
    /// What it keeps of the time before it was taken over; nil for a member that was made here.
    var taken: TakenMember?
    /// The user that root starts it as, which is that of the adopted members. Nil for the user of the controller or agent.
    var user: UnixUser?
    /// The etcd binary of the adopted member that it replaced on this host, in case `PATH` has none of that version.
    var program: String?

    struct Start: Codable, Hashable, Sendable {
        var cluster: RuntimeConfiguration
        var options: StartOptions
    }

    func place(in directory: MemberDirectory) -> MemberLocation {
        if let taken = self.taken { return taken.place(of: self.name, self.security, in: directory) }
        let host = HostAndPort.bracketed(self.host)
        let clientScheme = self.security.map { $0.clients == .clearText ? "http" : "https" } ?? "http"
        let peerScheme = self.security?.servesPeers == true ? "https" : "http"
        return MemberLocation(
            name: self.name, clientURL: "\(clientScheme)://\(host):\(self.clientPort)",
            peerURL: "\(peerScheme)://\(host):\(self.peerPort)", dataDirectory: directory.data)
    }
}

/// The files of one member.
struct MemberDirectory: Hashable, Sendable {
    /// Absolute.
    var path: String

    var placeFile: String { self.path + "/place.json" }
    /// etcd's `--data-dir`.
    var data: String { self.path + "/data" }
    var log: String { self.path + "/etcd.log" }
    /// Where issued certificates are. Each file holds a certificate and its key, so that both change at once.
    var certificates: String { self.path + "/tls" }
    var serverCertificate: String { self.certificates + "/server.pem" }
    var peerCertificate: String { self.certificates + "/peer.pem" }
    /// The CAs of all ``MemberSecurity/trustedPeerFiles``, while there are several: etcd takes only one file.
    var peerAuthorities: String { self.certificates + "/peer-ca.pem" }
    private var writeAheadLog: String { self.data + "/member/wal" }
    private var database: String { self.data + "/member/snap/db" }

    /// etcd reads authorities only when it starts, so that other ones have another file.
    func authorities(_ trust: String) -> String { "\(self.certificates)/ca-\(trust).pem" }

    /// Nil when it has no place here.
    func record(on disk: any Disk) throws(RuntimeError) -> MemberRecord? {
        let bytes = try RuntimeError.onDisk { () throws(DiskError) in try disk.contents(of: self.placeFile) }
        guard let bytes else { return nil }
        do {
            return try JSONDecoder().decode(MemberRecord.self, from: Data(bytes))
        } catch {
            throw RuntimeError(.disk, "\(self.placeFile): damaged: \(error)")
        }
    }

    func write(_ record: MemberRecord, on disk: any Disk) throws(RuntimeError) {
        let bytes = sortedJSON(record, isIndented: true) + [UInt8(ascii: "\n")]
        try RuntimeError.onDisk { () throws(DiskError) in try disk.replace(self.placeFile, with: bytes) }
    }

    /// The state of the data directory now.
    /// - Parameter ran: Whether the member had data before.
    func dataState(ran: Bool, on disk: any Disk) throws(RuntimeError) -> DataState {
        let isPresent = try RuntimeError.onDisk { () throws(DiskError) in
            guard try disk.stat(self.database) != nil else { return false }
            return try !self.segments(on: disk).isEmpty
        }
        return isPresent ? .present : ran ? .lost : .empty
    }

    /// Whether nothing at all is in the data directory.
    func isEmpty(on disk: any Disk) throws(RuntimeError) -> Bool {
        try RuntimeError.onDisk { () throws(DiskError) in
            guard try disk.stat(self.data) != nil else { return true }
            return try disk.list(self.data).isEmpty
        }
    }

    /// Whether a process holds etcd's own lock on the newest segment of the write-ahead log. `/proc` may not show that process,
    /// since it runs in another container or was started with another spelling of the path.
    func isLocked(on disk: any Disk) throws(RuntimeError) -> Bool {
        try RuntimeError.onDisk { () throws(DiskError) in
            guard let newest = try self.segments(on: disk).last else { return false }
            let file = try disk.open(self.writeAheadLog + "/" + newest, .readWrite)
            let isFree = try file.tryLock()
            try file.close()
            return !isFree
        }
    }

    /// What the log's segments take; nil where there are none.
    func logBytes(on disk: any Disk) throws(DiskError) -> Int64? {
        let segments = try self.segments(on: disk)
        guard !segments.isEmpty else { return nil }
        var bytes: Int64 = 0
        // One may have been removed just now.
        for name in segments { bytes += try disk.stat("\(self.writeAheadLog)/\(name)")?.size ?? 0 }
        return bytes
    }

    private func segments(on disk: any Disk) throws(DiskError) -> [String] {
        guard try disk.stat(self.writeAheadLog)?.isDirectory == true else { return [] }
        return try disk.list(self.writeAheadLog).filter { $0.hasSuffix(".wal") }
    }
}

extension RuntimeConfiguration {
    /// The cluster's directory in its normal form, as command lines are compared with it.
    func directory() throws(RuntimeError) -> String {
        guard self.dataDirectory.hasPrefix("/") else {
            throw RuntimeError(.other, "data directory \"\(self.dataDirectory)\" is not absolute")
        }
        var parts: [Substring] = []
        for part in self.dataDirectory.split(separator: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        guard !parts.isEmpty else { throw RuntimeError(.refused, "the data directory of \(self.name) is the root directory") }
        return "/" + parts.joined(separator: "/")
    }

    func memberDirectory(_ member: String) throws(RuntimeError) -> MemberDirectory {
        let isPlain = member.utf8.allSatisfy { byte in
            Character(Unicode.Scalar(byte)).isLetter || Character(Unicode.Scalar(byte)).isNumber || "-_.".utf8.contains(byte)
        }
        guard !member.isEmpty, isPlain, !member.hasPrefix("."), member != removedName, member.utf8.count <= 128 else {
            throw RuntimeError(.other, "\"\(member)\" is not a valid member name")
        }
        return MemberDirectory(path: try self.directory() + "/" + member)
    }

    func removedDirectory() throws(RuntimeError) -> String {
        try self.directory() + "/" + removedName
    }
}

/// The directory below a cluster's that holds what was moved aside.
let removedName = "removed"
