internal import Glibc
package import Platform

/// The directory of a backup store, and what tells a store that is not there from an empty one.
///
/// The path of an unmounted volume looks like a new store: nothing is there, and files can be created. A cluster that took it
/// for one would start empty beside its backups, and write new ones where the next mount hides them.
package struct StoreDirectory: Sendable, Hashable {
    /// Absolute.
    package let path: String
    /// Whether it is created with its first file, as the default store is. Any other directory must exist.
    package let isCreatedOnUse: Bool
    /// Whether the cluster has backups here. It then recognizes a missing store by its ID, and only writes are refused.
    package let isKnown: Bool

    package init(_ path: String, isCreatedOnUse: Bool = false, isKnown: Bool = false) {
        self.path = path
        self.isCreatedOnUse = isCreatedOnUse
        self.isKnown = isKnown
    }

    /// Throws if the store is known not to be there. A directory that cannot be read is reported by the next call. Blocks.
    package func requirePresence(on disk: any Disk) throws(BackupError) {
        guard let cause = try? self.absence(on: disk, isReadOnly: Self.isReadOnly) else { return }
        throw BackupError(.disk, at: self.path, cause, isLasting: true)
    }

    private static func isReadOnly(_ path: String) -> Bool {
        // `access` ignores capabilities, with which the service of `protect` reaches a store below root's directories.
        guard unsafe access(path, F_OK) == 0 else { return false }
        return unsafe access(path, W_OK) != 0 && [EACCES, EPERM, EROFS].contains(errno)
    }

    func absence(on disk: any Disk, isReadOnly: (String) -> Bool) throws(DiskError) -> String? {
        if try disk.stat("\(self.path)/\(StoreOwners.fileName)") != nil { return nil }
        if let (mountPoint, source) = MountTable(disk: disk).unmountedVolume(above: self.path) {
            return "its volume is not mounted. Mount \(mountPoint); or, if it is no longer used, remove it from \(source)"
        }
        // A volume brings its own owner and mode. The directory that it is mounted on is usually root's, or immutable.
        func emptyMountPoint(_ directory: String) throws(DiskError) -> String? {
            guard isReadOnly(directory), try disk.list(directory).isEmpty else { return nil }
            return
                "\(directory) is empty and cannot be written to, like the mount point of a volume that is not mounted. Mount "
                + "its volume; or, for a new store, let the controller's user write to it"
        }
        guard try disk.stat(self.path) == nil else { return try emptyMountPoint(self.path) }
        guard self.isCreatedOnUse else {
            return "the directory does not exist. Mount its volume, or correct the path; for a new store, create it as the "
                + "controller's user with mkdir -p \(shellQuoted(self.path))"
        }
        var missing = self.path
        while missing != "/", try disk.stat(parentDirectory(of: missing)) == nil { missing = parentDirectory(of: missing) }
        // A name that is listed and leads nowhere is a dangling link, unless it was created in between.
        guard try disk.list(parentDirectory(of: missing)).contains(FileName(missing).leaf), try disk.stat(missing) == nil else {
            return try emptyMountPoint(parentDirectory(of: missing))
        }
        return "the target of the link \(missing) does not exist. Mount its volume, or correct the link"
    }
}

/// Compares the volumes that a host is configured to mount with those that are mounted.
struct MountTable {
    private static let maxFileSize = 4 << 20

    let disk: any Disk

    /// The innermost configured mount point at or above a path, if its volume is not mounted, and where it is named.
    func unmountedVolume(above path: String) -> (mountPoint: String, source: String)? {
        let configured = Set(self.column(1, of: "/etc/fstab"))
        let resolved = Self.resolved(path)
        for directory in Self.ancestors(of: resolved) + (resolved == path ? [] : Self.ancestors(of: path)) {
            let unit = "/etc/systemd/system/\(Self.unitName(of: directory))"
            // A masked unit is a link to /dev/null.
            guard configured.contains(directory) || (try? self.disk.stat(unit))?.size ?? 0 > 0 else { continue }
            let (mounted, mountPoint) = (self.column(4, of: "/proc/self/mountinfo"), Self.resolved(directory))
            // A link may lead out of the volume, and a volume that is mounted further down has the store instead.
            let below = Self.ancestors(of: resolved).filter { "\($0)/".hasPrefix("\(mountPoint)/") }
            guard !mounted.isEmpty, !below.isEmpty, !below.contains(where: mounted.contains) else { return nil }
            return (directory, configured.contains(directory) ? "/etc/fstab" : "systemd, which has \(unit)")
        }
        return nil
    }

    /// The paths in one column of a table whose columns are separated by blanks. Empty if it cannot be read.
    private func column(_ index: Int, of path: String) -> [String] {
        guard let file = try? self.disk.open(path, .read) else { return [] }
        defer { try? file.close() }
        // The files in /proc have no size.
        let size = (try? file.size()).flatMap { $0 > 0 ? Int(clamping: $0) : nil } ?? Self.maxFileSize
        let text = String(decoding: (try? file.read(at: 0, count: min(size, Self.maxFileSize))) ?? [], as: UTF8.self)
        return text.split(whereSeparator: \.isNewline).compactMap { line in
            let fields = line.split(whereSeparator: { $0 == " " || $0 == "\t" })
            guard fields.count > index, !fields[0].hasPrefix("#"), fields[index].hasPrefix("/") else { return nil }
            return "/" + fields[index].replacing("\\040", with: " ").split(separator: "/").joined(separator: "/")
        }
    }

    /// The path and the directories above it, without the root.
    private static func ancestors(of path: String) -> [String] {
        let parts = path.split(separator: "/")
        return parts.indices.reversed().map { "/" + parts[...$0].joined(separator: "/") }
    }

    /// The path with the links in its existing part followed.
    private static func resolved(_ path: String) -> String {
        for directory in Self.ancestors(of: path) {
            guard let found = unsafe realpath(directory, nil) else { continue }
            defer { unsafe free(found) }
            let base = unsafe String(cString: found)
            return base + path.dropFirst(directory.count)
        }
        return path
    }

    /// The name that systemd requires for the unit of a mount point: `mnt-etcd\x2dbackups.mount` for `/mnt/etcd-backups`.
    private static func unitName(of mountPoint: String) -> String {
        var name = ""
        for byte in mountPoint.utf8.dropFirst() {
            let character = Character(Unicode.Scalar(byte))
            if character == "/" {
                name += "-"
            } else if character.isASCII, character.isLetter || character.isNumber || ":_.".contains(character) {
                name.append(character)
            } else {
                name += "\\x\(byte < 16 ? "0" : "")\(String(byte, radix: 16))"
            }
        }
        return "\(name).mount"
    }
}

extension SnapshotReader {
    /// The same store, which fails while its directory is not there. Other kinds of store are returned as they are.
    package func requiring(_ expected: StoreDirectory?) -> Self {
        guard let expected, let store = self as? FileSnapshotStore, var files = store.directory.files as? DirectoryFiles else {
            return self
        }
        files.expected = expected
        let directory = store.directory
        let guarded = FileSnapshotStore(
            files: files, path: directory.path, disk: directory.disk, known: directory.known, inspect: store.inspect)
        return guarded as? Self ?? self
    }
}
