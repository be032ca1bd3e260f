package import Platform

/// What can be written as a document and read back, with nothing lost. Equal values give equal bytes.
package protocol Documented {
    var document: Node { get }
    /// Reads a document of the store or of HTTP.
    /// - Parameter file: Named in errors.
    init(document: Node, file: String) throws(SpecErrors)
}

extension Documented {
    /// Compact JSON: what the store keeps and HTTP carries.
    package func json() -> [UInt8] {
        self.document.json()
    }

    package func yaml() -> String {
        self.document.yaml()
    }

    /// Reads what ``json()`` wrote, or any JSON that says the same. The spec is held to every rule; fields of status and
    /// metadata that this program does not know are passed over, since a newer one may have written them.
    package init(json: [UInt8]) throws(SpecErrors) {
        try self.init(json: json, file: "")
    }

    package init(json: [UInt8], file: String) throws(SpecErrors) {
        let node: Node
        do throws(YAMLError) {
            node = try Node.read(json: json)
        } catch {
            throw SpecErrors(errors: [SpecError(file: file, error)])
        }
        try self.init(document: node, file: file)
    }
}

extension Fielded {
    /// The value as a document.
    var written: Node {
        Format<Self>.object.write(self)
    }

    static func read(stored node: Node, file: String) throws(SpecErrors) -> Self {
        var reading = DocumentReader(file: file, origin: .stored)
        let value = Format<Self>.object.read(node, &reading)
        guard let value, reading.errors.isEmpty else { throw SpecErrors(errors: reading.errors.inOrder) }
        return value
    }
}

extension [SpecError] {
    /// In the order of the text.
    var inOrder: [SpecError] {
        self.enumerated().sorted {
            ($0.element.line, $0.element.column, $0.offset) < ($1.element.line, $1.element.column, $1.offset)
        }.map(\.element)
    }
}

extension Resource {
    mutating func headerFields(_ list: inout Fields) {
        list.constant("apiVersion", apiVersion)
        list.constant("kind", Self.kind)
        list.field("metadata", &self.metadata, .object, "The object's name, labels and annotations.", .required)
    }
}

extension EtcdCluster: Fielded {
    package static var blank: EtcdCluster { EtcdCluster(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        self.headerFields(&list)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        list.observed("status", &self.status, .object, "The observed state, and what the controller is doing.")
        if list.readsStored { self.deriveRestoreHistory() }
        list.checkRequests(of: self)
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdSnapshot: Fielded {
    package static var blank: EtcdSnapshot { EtcdSnapshot(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        self.headerFields(&list)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The result of the request.")
        list.checkRequests(of: self)
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension EtcdRestore: Fielded {
    package static var blank: EtcdRestore { EtcdRestore(metadata: .blank, spec: .blank) }

    package mutating func fields(_ list: inout Fields) {
        self.headerFields(&list)
        list.field("spec", &self.spec, .object, "The object's desired state.", .required)
        self.statusField(&list, "The progress of the restore.")
        list.checkRequests(of: self)
    }

    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension Event: Documented {
    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}

extension Plan: Documented {
    package var document: Node { self.written }
    package init(document: Node, file: String) throws(SpecErrors) { self = try Self.read(stored: document, file: file) }
}
