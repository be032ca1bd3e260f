package import Platform

/// A resource of any kind.
package indirect enum AnyResource: Sendable, Hashable {
    case cluster(EtcdCluster)
    case snapshot(EtcdSnapshot)
    case restore(EtcdRestore)
    case drill(EtcdDrill)

    package var value: any Resource {
        switch self {
        case .cluster(let cluster): cluster
        case .snapshot(let snapshot): snapshot
        case .restore(let restore): restore
        case .drill(let drill): drill
        }
    }

    package var metadata: ObjectMeta { self.value.metadata }
    package var kind: String { type(of: self.value).kind }
    package var plural: String { type(of: self.value).plural }
    package var document: Node { self.value.document }
}

/// A resource and the place of its document.
package struct ManifestResource: Sendable, Hashable {
    package var resource: AnyResource
    package var mark: Mark
}

/// Everything that was found in one file. A document with an error yields no resource.
package struct ManifestReading: Sendable {
    package var resources: [ManifestResource] = []
    /// In the order of the text.
    package var errors: [SpecError] = []
    package var warnings: [SpecWarning] = []
    /// The documents that name a resource, including those with errors.
    package var documents: [ManifestDocument] = []
    /// The errors of all others, which may be about any resource.
    package var unplaced: [SpecError] = []
    /// Whether the text could be read to its end. If not, nothing in it counts: what is missing may belong to any document.
    package var isWhole = true
    /// Why the documents that were skipped as other tools' are not valid specs.
    package var foreign: [SpecError] = []

    package init() {}

    /// The resources that the documents name.
    package var named: [ResourceIdentity] { self.documents.map(\.identity) }

    /// Says that documents of other tools were skipped; nil if there are none.
    package var foreignNote: String? {
        let what = self.documents.isEmpty ? "is not a Quorate spec, and is" : "has objects of other kinds, which are"
        return self.foreign.first.map { "\($0.file): \(what) skipped" }
    }
}

/// What one document of a file says, and about which resource.
package struct ManifestDocument: Sendable {
    package var identity: ResourceIdentity
    package var file: String
    /// Where the resource's name stands.
    package var line: Int
    package var column: Int
    /// Nil where there are errors.
    package var resource: AnyResource?
    package var statement: SpecStatement
    /// The line of each field: `spec.replicas`.
    package var lines: [String: Int]
    package var errors: [SpecError]

    /// `orders.yaml:4`
    package var place: String { self.line > 0 ? "\(self.file):\(self.line)" : self.file }
}

extension ManifestDocument {
    /// Stands for a resource in a file that cannot be read.
    package init(unreadable identity: ResourceIdentity, file: String, errors: [SpecError]) {
        self.init(
            identity: identity, file: file, line: 0, column: 0, resource: nil,
            statement: SpecStatement(.null, written: .null), lines: [:], errors: errors)
    }
}

/// Which resource a document is about.
package struct ResourceIdentity: Sendable, Hashable {
    package var kind: String
    package var namespace: String
    package var name: String

    package init(kind: String, namespace: String, name: String) {
        self.kind = kind
        self.namespace = namespace
        self.name = name
    }
}

extension ResourceIdentity: CustomStringConvertible {
    /// `etcdclusters`
    package var plural: String {
        switch self.kind {
        case EtcdCluster.kind: EtcdCluster.plural
        case EtcdSnapshot.kind: EtcdSnapshot.plural
        case EtcdRestore.kind: EtcdRestore.plural
        default: EtcdDrill.plural
        }
    }

    /// `EtcdCluster "orders"`
    package var description: String {
        let place = self.namespace == ObjectMeta(name: "").namespace ? "" : " of namespace \(quoted(self.namespace))"
        return "\(self.kind) \(quoted(self.name))\(place)"
    }
}

/// A file of specs as its owner writes it: any number of YAML documents, or JSON.
package enum Manifest {
    static let kinds = [EtcdCluster.kind, EtcdSnapshot.kind, EtcdRestore.kind, EtcdDrill.kind]

    /// Reads a whole file and reports every error in it.
    /// - Parameters:
    ///   - file: Named in errors.
    ///   - knowsZone: Whether this machine has a time zone; nil to skip that check.
    package static func read(
        _ bytes: [UInt8], file: String, knowsZone: ((_ name: String) -> Bool)? = nil
    ) -> ManifestReading {
        self.read(bytes, file: file, skipsForeign: false, knowsZone: knowsZone)
    }

    /// - Parameter skipsForeign: Whether documents of other tools are no errors, as in a file that was found in a directory.
    package static func read(
        _ bytes: [UInt8], file: String, skipsForeign: Bool, knowsZone: ((_ name: String) -> Bool)? = nil
    ) -> ManifestReading {
        var result = ManifestReading()
        var places: [[String]: Int] = [:]
        let documents = Node.read(yaml: bytes).flatMap(self.items)
        let spaces = UnusualSpaces(in: bytes)
        let foreign = skipsForeign ? ForeignDocuments.indices(in: documents, of: bytes) : []
        for (index, document) in documents.enumerated() {
            var errors = document.errors.map { SpecError(file: file, $0) }
            var reading = DocumentReader(file: file, origin: .file)
            let resource = document.root.flatMap { $0.isNull ? nil : self.resource($0, &reading) }
            if let root = document.root, let knowsZone { self.refuseZones(root, &reading, unless: knowsZone) }
            for var error in reading.errors {
                error.message += spaces.hint(line: error.line)
                errors.append(error)
            }
            guard !foreign.contains(index) else {
                result.foreign += errors.inOrder
                continue
            }
            result.warnings += reading.warnings
            if let root = document.root, let identity = self.identity(root) {
                let mark = root["metadata"]?["name"]?.mark ?? root.mark
                result.documents.append(
                    ManifestDocument(
                        identity: identity, file: file, line: mark.line, column: mark.column,
                        resource: errors.isEmpty ? resource : nil,
                        statement: SpecStatement(root, written: resource?.document ?? root), lines: root.lines(),
                        errors: errors.inOrder))
            } else {
                result.unplaced += errors.inOrder
            }
            if document.root == nil, !errors.isEmpty { result.isWhole = false }
            if let resource, let root = document.root, errors.isEmpty {
                let metadata = resource.metadata
                let name = root["metadata"]?["name"]?.mark ?? root.mark
                let identity = [resource.kind, metadata.namespace, metadata.name]
                if let line = places[identity] {
                    errors.append(
                        SpecError(
                            file: file, line: name.line, column: name.column, path: "metadata.name",
                            message: "\(resource.kind) \(quoted(metadata.name)) is already defined in line \(line)"))
                } else {
                    places[identity] = name.line
                    result.resources.append(ManifestResource(resource: resource, mark: root.mark))
                }
            }
            result.errors += errors.inOrder
        }
        if !result.isWhole {
            for index in result.documents.indices {
                (result.documents[index].resource, result.documents[index].errors) = (nil, result.errors)
            }
        }
        return result
    }

    /// The items of a list such as `kubectl get -o yaml` prints. Any other document is returned as it is.
    private static func items(of document: ParsedDocument) -> [ParsedDocument] {
        guard let root = document.root, let kind = root["kind"]?.string,
            kind == "List" || Self.kinds.contains(where: { kind == "\($0)List" }), let items = root["items"]?.sequence
        else { return [document] }
        guard document.errors.isEmpty else { return [ParsedDocument(root: .null, errors: document.errors)] }
        return items.map { ParsedDocument(root: $0) }
    }

    /// Whether a file of this name is read where a directory is given: not what editors leave there, such as `orders.yaml~`,
    /// `#orders.yaml#` and `.orders.yaml.swp`.
    static func isSpecFile(_ name: String) -> Bool {
        let name = name.lowercased()
        return !name.hasPrefix(".") && [".yaml", ".yml", ".json"].contains { name.hasSuffix($0) }
    }

    /// An error for each whole document whose resource stands in a file before it as well.
    package static func collisions(_ documents: [ManifestDocument]) -> [(identity: ResourceIdentity, error: SpecError)] {
        var first: [ResourceIdentity: ManifestDocument] = [:]
        return documents.filter { $0.resource != nil }.compactMap { document in
            guard let other = first[document.identity] else {
                first[document.identity] = document
                return nil
            }
            // Of two in one file its own errors tell.
            guard other.file != document.file else { return nil }
            let message = "\(document.identity) is already defined in \(other.place): neither is used until you remove one"
            let path = "metadata.name"
            return (
                document.identity,
                SpecError(file: document.file, line: document.line, column: document.column, path: path, message: message)
            )
        }
    }

    /// Reads one document without its errors.
    static func resource(_ root: Node) -> AnyResource? {
        var reading = DocumentReader(file: "", origin: .file)
        return self.resource(root, &reading)
    }

    /// Nil when the document does not name a valid resource.
    private static func identity(_ root: Node) -> ResourceIdentity? {
        guard let kind = root["kind"]?.string, Self.kinds.contains(kind),
            let name = root["metadata"]?["name"]?.string, isLabel(name, isLowercase: true)
        else { return nil }
        let namespace = root["metadata"]?["namespace"]?.string ?? ObjectMeta(name: name).namespace
        guard isLabel(namespace, isLowercase: true) else { return nil }
        return ResourceIdentity(kind: kind, namespace: namespace, name: name)
    }

    /// Reports schedules in time zones that this machine does not know.
    private static func refuseZones(_ root: Node, _ reading: inout DocumentReader, unless knowsZone: (String) -> Bool) {
        let places: [[String]] =
            switch root["kind"]?.string {
            case EtcdCluster.kind: [["spec", "backup"], ["spec", "maintenance", "defragmentation"]]
            case EtcdDrill.kind: [["spec"]]
            default: []
            }
        for parents in places {
            var form = DocumentReader(file: "", origin: .file)
            guard let zone = parents.reduce(root as Node?, { $0?[$1] })?["timeZone"],
                let name = Format.timeZone.read(zone, &form), !knowsZone(name)
            else { continue }
            reading.path = parents + ["timeZone"]
            let _: Never? = reading.refuse(zone, "is not a time zone that this host knows: see /usr/share/zoneinfo")
            reading.path = []
        }
    }

    /// Reads one document by its `kind`.
    private static func resource(_ root: Node, _ reading: inout DocumentReader) -> AnyResource? {
        guard root.mapping != nil else {
            return reading.refuse(root, "must be a mapping with apiVersion, kind, metadata and spec")
        }
        guard let kind = root["kind"] else {
            reading.descend("kind") { $0.fail(root.mark, "required: \(alternatives(Self.kinds))") }
            return nil
        }
        switch kind.string {
        case EtcdCluster.kind: return Format<EtcdCluster>.object.read(root, &reading).map { .cluster($0) }
        case EtcdSnapshot.kind: return Format<EtcdSnapshot>.object.read(root, &reading).map { .snapshot($0) }
        case EtcdRestore.kind: return Format<EtcdRestore>.object.read(root, &reading).map { .restore($0) }
        case EtcdDrill.kind: return Format<EtcdDrill>.object.read(root, &reading).map { .drill($0) }
        default:
            let hint = kind.string.flatMap { nearest($0, in: Self.kinds) }.map { "; did you mean \($0)?" } ?? ""
            return reading.descend("kind") { $0.refuse(kind, "must be \(alternatives(Self.kinds))\(hint)") }
        }
    }
}
