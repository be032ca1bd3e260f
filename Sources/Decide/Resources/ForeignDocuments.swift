internal import Platform

/// Recognizes what other tools keep next to specs, such as `renovate.json`, `kustomization.yaml` or a Namespace. Anything that
/// may be a mistyped spec counts as a spec, so that its errors are reported.
enum ForeignDocuments {
    /// The indices of the documents of one file that belong to other tools.
    static func indices(in documents: [ParsedDocument], of bytes: [UInt8]) -> Set<Int> {
        let hasSpec = documents.contains { document in
            if let root = document.root, !root.isNull { return self.mayBeSpec(root) }
            guard !document.errors.isEmpty else { return false }
            // Syntax errors are expected only in JSON with comments, in templates, and with custom tags.
            let isDialect =
                bytes.first == UInt8(ascii: "{") || ["{{", " !"].contains { bytes.firstRange(of: Array($0.utf8)) != nil }
            return !isDialect || self.mentionsSpec(bytes)
        }
        return Set(
            documents.indices.filter { index in
                guard let root = documents[index].root, !root.isNull else {
                    return !hasSpec && !documents[index].errors.isEmpty
                }
                // Next to a spec, a document without a type may be a part of it that a stray `---` cut off.
                return !hasSpec || self.hasType(root) && !self.mayBeSpec(root)
            })
    }

    /// Whether a text has Quorate's API group or one of its kinds.
    static func mentionsSpec(_ bytes: [UInt8]) -> Bool {
        let words = ([controllerPrefix + "v"] + Manifest.kinds).map { Array($0.utf8) }
        // One pass, which compares words only where the last four bytes are "quor" or "Etcd": `firstRange(of:)` takes seconds
        // for a few megabytes. Without its zero bytes, UTF-16 matches too.
        let (group, kind): (UInt32, UInt32) = (0x7175_6F72, 0x4574_6364)
        var window: UInt32 = 0
        var next = 0
        while next < bytes.count {
            let byte = bytes[next]
            next += 1
            if byte == 0 { continue }
            window = window &* 256 &+ UInt32(byte)
            guard window == group || window == kind else { continue }
            let rest = bytes[next...].prefix(32).filter { $0 != 0 }
            if words.contains(where: { $0[3] == byte && rest.starts(with: $0.dropFirst(4)) }) { return true }
        }
        return false
    }

    private static func hasType(_ root: Node) -> Bool { root["apiVersion"]?.string != nil && root["kind"]?.string != nil }

    private static func mayBeSpec(_ root: Node) -> Bool {
        if let items = root.sequence { return items.contains { $0.mapping != nil && self.mayBeSpec($0) } }
        guard let mapping = root.mapping else { return self.mentionsSpec(Array((root.string ?? "").utf8)) }
        let group = String((root["apiVersion"]?.string ?? "").prefix { $0 != "." && $0 != "/" })
        if nearest(group, in: ["quorate"]) != nil || nearest(root["kind"]?.string ?? "", in: Manifest.kinds) != nil {
            return true
        }
        guard !self.hasType(root) else { return false }
        return mapping.entries.contains { $0.key.lowercased() == "spec" || $0.value.string == apiVersion }
    }
}
