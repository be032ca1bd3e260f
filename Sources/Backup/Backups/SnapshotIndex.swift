internal import Platform

/// The contents of `.index.json`: copies of the manifests and owner marks of a bucket's snapshots, so that listing them does
/// not take a request for each.
///
/// It never decides which snapshots exist. A copy is used only if a listing shows its file with the ETag that it was copied
/// from, and every other file is read itself. So the index may be stale, damaged or missing, and any writer can rebuild it.
struct SnapshotIndex: Sendable {
    private struct Copy {
        var tag: String
        var text: String
    }

    static let fileName = ".index.json"
    /// How many manifests must be missing from the index before it is written again. That many are read in one round trip.
    static let updateThreshold = 16
    /// The largest size of the index in bytes, enough for about 20,000 snapshots, and of a file that is copied into it.
    private static let maxSize = 32 << 20
    private static let maxCopySize: Int64 = 16 << 10

    /// By the file's name, without its folder.
    private var copies: [String: Copy] = [:]

    init() {}

    /// Reads the index, if a listing of a store's top level shows one. One that cannot be read is empty. Blocks.
    init(among entries: [BackupFile], of files: any BackupFiles) {
        var limits = Limits()
        limits.size = Self.maxSize
        guard let file = entries.first(where: { FileName($0.name).leaf == Self.fileName }), file.size <= Self.maxSize,
            let bytes = try? files.read(file, at: 0, count: Int(file.size)),
            let object = try? SealedText.read(bytes, of: file.name, limits: limits)
        else { return }
        for copy in object["files"]?.sequence ?? [] {
            guard let name = copy["name"]?.string, let tag = copy["tag"]?.string, let text = copy["text"]?.string else {
                continue
            }
            self.copies[name] = Copy(tag: tag, text: text)
        }
    }

    /// The contents of a listed file; nil if the index does not have this version of it.
    subscript(file: BackupFile) -> [UInt8]? {
        guard let copy = self.copies[FileName(file.name).leaf], !file.tag.isEmpty, copy.tag == file.tag,
            Int64(copy.text.utf8.count) == file.size
        else { return nil }
        return Array(copy.text.utf8)
    }

    /// Writes the index of a store again, if it lacks any file. Of two writers either may win. Blocks.
    static func update(in files: any BackupFiles) throws(BackupError) {
        let entries = try files.entries("")
        let old = SnapshotIndex(among: entries, of: files)
        let indexed = entries.filter { file in
            let suffix = file.name.hasPrefix(".") ? SnapshotDirectory.ownerSuffix : SnapshotDirectory.manifestSuffix
            return file.name.hasSuffix(suffix) && file.size <= Self.maxCopySize
        }
        let missing = indexed.filter { old[$0] == nil }
        guard !missing.isEmpty else { return }
        let read = try ConcurrentReads.map(missing, in: files.uri) { file throws(BackupError) -> [UInt8]? in
            do throws(BackupError) {
                let bytes = try files.read(file, at: 0, count: Int(file.size))
                // Bytes that were damaged on their way must not be kept. An owner mark has no checksum.
                if file.name.hasPrefix(".") { return try files.read(file, at: 0, count: Int(file.size)) == bytes ? bytes : nil }
                _ = try SealedText.read(bytes, of: file.name)
                return bytes
            } catch {
                if error.isPassing { throw error }
                return nil
            }
        }
        let added = Dictionary(zip(missing.map(\.name), read)) { $1 }
        let copies = indexed.compactMap { file -> Node? in
            guard let bytes = added[file.name] ?? old[file], let text = String(validating: bytes, as: UTF8.self) else {
                return nil
            }
            return .mapping(["name": .string(file.name), "tag": .string(file.tag), "text": .string(text)])
        }
        let bytes = SealedText.write(["files": .sequence(copies)])
        if bytes.count <= Self.maxSize { try files.put(Self.fileName, bytes, if: .always) }
    }
}
