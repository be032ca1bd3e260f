package import Codecs
package import Platform

/// The versions of a cluster's ``HostFiles`` in its backup store: `.host-files/NAME/NUMBER-SECONDS.json.age`. They are always
/// encrypted. Every call blocks.
package struct HostFileStore: Sendable {
    /// One stored set.
    package struct Version: Sendable, Hashable {
        package var name: String
        /// Orders the versions, whatever the clocks of their writers said.
        var number: UInt32
        /// When the files were first seen like this.
        package var seenAt: Timestamp
    }

    /// How long a changed file may have been in use before the change was seen.
    private static let delay = Duration.seconds(20)
    private static let suffix = ".json.age"

    private let folder: String
    private let files: any BackupFiles

    /// - Parameter cluster: `NAMESPACE/NAME`, or the name alone.
    package init(of cluster: String, in files: any BackupFiles) {
        self.folder = ".host-files/\(FileName(cluster).leaf)/"
        self.files = files
    }

    /// Oldest first.
    package func versions() throws(BackupError) -> [Version] {
        try self.files.entries(self.folder).compactMap { file -> Version? in
            guard file.name.hasSuffix(Self.suffix) else { return nil }
            let parts = file.name.dropFirst(self.folder.count).dropLast(Self.suffix.count).split(separator: "-")
            guard parts.count == 2, let number = UInt32(parts[0]), let seconds = UInt32(parts[1]) else { return nil }
            return Version(name: file.name, number: number, seenAt: Timestamp(seconds: Int64(seconds)))
        }.sorted { $0.number < $1.number }
    }

    /// The versions for data that is restored to a time: first the last one in use then, next the earlier ones, and then the
    /// later ones.
    /// - Parameter time: Nil for the newest.
    package func versions(for time: Timestamp?) throws(BackupError) -> [Version] {
        let versions = try self.versions()
        let end = versions.lastIndex { version in time.map { version.seenAt - Self.delay <= $0 } ?? true }.map { $0 + 1 } ?? 0
        return versions[..<end].reversed() + versions[end...]
    }

    package func add(_ set: HostFiles, for recipients: [AgeRecipient], at now: Timestamp) throws(BackupError) -> Version {
        guard !recipients.isEmpty else { throw BackupError(.refused, "host files are stored only encrypted") }
        let bytes: [UInt8]
        do { bytes = try Encoding(recipients: recipients).encode(set.json) } catch { throw BackupError(.refused, "\(error)") }
        let (number, seconds) = ((try self.versions().last?.number ?? 0) &+ 1, UInt32(clamping: now.seconds))
        let name = "\(self.folder)\(number)-\(seconds)\(Self.suffix)"
        try self.files.put(name, bytes, if: .always)
        return Version(name: name, number: number, seenAt: Timestamp(seconds: Int64(seconds)))
    }

    /// Adds the versions of another store that follow the last one that both have. They get this store's next numbers, because
    /// the other one may have begun again after it was lost.
    package func copyVersions(from source: HostFileStore) throws(BackupError) {
        let theirs = try source.versions()
        guard !theirs.isEmpty else { return }
        let own = try self.versions()
        let known = Set(own.map(\.seenAt))
        var number = own.last?.number ?? 0
        for version in theirs.dropFirst(theirs.lastIndex { known.contains($0.seenAt) }.map { $0 + 1 } ?? 0) {
            guard let bytes = try source.files.readIfPresent(version.name, limit: 2 * HostFiles.maxBytes),
                ContentFormat(of: bytes) == .age
            else { continue }
            number &+= 1
            try self.files.put("\(self.folder)\(number)-\(version.seenAt.seconds)\(Self.suffix)", bytes, if: .always)
        }
    }

    /// What the writer recorded, with a failure if the versions have been lost since.
    package func record() throws(BackupError) -> HostFilesRecord {
        var record = try HostFilesRecord(of: String(self.folder.dropLast()), in: self.files)
        if record.isRequired, record.failure == nil, try self.versions().isEmpty {
            record.failure = "the store has no version of them"
        }
        return record
    }

    /// Removes the versions that had been replaced before a time. The newest always stays.
    package func removeVersions(replacedBefore time: Timestamp) throws(BackupError) {
        let versions = try self.versions()
        let replaced = zip(versions, versions.dropFirst()).prefix { $1.seenAt < time }
        try self.files.remove(replaced.map(\.0.name))
    }

    package func read(_ version: Version, with identities: [AgeIdentity]) throws(BackupError) -> HostFiles {
        let uri = "\(self.files.uri)/\(version.name)"
        let stored = try self.files.read(version.name, at: 0, count: 2 * HostFiles.maxBytes)
        guard ContentFormat(of: stored) == .age else { throw BackupError(.damaged, "\(uri): is not an age file") }
        let decoder = ContentDecoder { identities }
        decoder.append(stored)
        var json: [UInt8] = []
        do throws(CodecError) {
            while json.count <= 2 * HostFiles.maxBytes, let bytes = try decoder.next(isAtEnd: true) { json += bytes }
        } catch {
            throw BackupError(.needsIdentity, "\(uri): \(error)")
        }
        guard let set = HostFiles(json: json) else { throw BackupError(.damaged, "\(uri): does not hold valid host files") }
        return set
    }
}
