internal import Platform

/// What names, labels and the like may consist of.
enum NameRules {
    /// `orders-1.shop`: names of most objects, at most 253 characters.
    static func isSubdomain(_ text: String) -> Bool {
        text.utf8.count <= 253 && text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { Self.isPart($0) }
    }

    /// `orders-1`: at most 63 characters.
    static func isLabel(_ text: String) -> Bool { text.utf8.count <= 63 && Self.isPart(text[...]) }

    /// `quorate.dev/cluster` or `app`: keys of labels and annotations, and finalizers.
    static func isQualified(_ text: String) -> Bool {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, let name = parts.last, !name.isEmpty else { return false }
        return Self.isLabelValue(String(name)) && (parts.count == 1 || Self.isSubdomain(String(parts[0])))
    }

    static func isLabelValue(_ text: String) -> Bool {
        guard let first = text.utf8.first, let last = text.utf8.last else { return true }
        return text.utf8.count <= 63 && Self.isAlphanumeric(first) && Self.isAlphanumeric(last) && Self.isFileName(text)
    }

    /// `tls.crt`: keys of a Secret's data.
    static func isFileName(_ text: String) -> Bool {
        text.utf8.count <= 253 && text.utf8.allSatisfy { Self.isAlphanumeric($0) || "-_.".utf8.contains($0) }
    }

    private static func isPart(_ text: Substring) -> Bool {
        guard let first = text.utf8.first, let last = text.utf8.last else { return false }
        func isSmall(_ byte: UInt8) -> Bool { Self.isAlphanumeric(byte) && !(65...90).contains(byte) }
        return isSmall(first) && isSmall(last) && text.utf8.allSatisfy { isSmall($0) || $0 == UInt8(ascii: "-") }
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
    }
}

/// The faults of an object's metadata.
struct MetadataRules {
    private(set) var faults: [Refusal.Cause] = []

    init(_ object: Node, resource: String, stored: Node?) {
        let metadata = object.metadata
        let name = object.name
        let isService = resource == "services"
        if name.isEmpty {
            self.fault("name", "Required value: name or generateName is required", "FieldValueRequired")
        } else if isService || resource == "namespaces" ? !NameRules.isLabel(name) : !NameRules.isSubdomain(name) {
            self.fault("name", "Invalid value: \"\(name)\": must consist of lower case letters, digits, '-' and, mostly, '.'")
        } else if isService, name.utf8.first.map({ $0 < 97 }) == true {
            self.fault("name", "Invalid value: \"\(name)\": a service's name must start with a letter")
        }
        for (key, value) in object.labels.sorted(by: { $0.key < $1.key }) {
            if !NameRules.isQualified(key) { self.fault("labels", "Invalid value: \"\(key)\": no name of a label") }
            if !NameRules.isLabelValue(value) {
                self.fault("labels", "Invalid value: \"\(value)\": a label has at most 63 letters, digits, '-', '_' and '.'")
            }
        }
        let annotations = metadata["annotations"]?.mapping?.entries ?? []
        for entry in annotations where !NameRules.isQualified(entry.key) {
            self.fault("annotations", "Invalid value: \"\(entry.key)\": no name of an annotation")
        }
        if annotations.reduce(0, { $0 + $1.key.utf8.count + ($1.value.string?.utf8.count ?? 0) }) > 256 << 10 {
            self.fault("annotations", "Too long: may not have more than 262144 bytes", "FieldValueTooLong")
        }
        self.checkFinalizers(object, stored)
        let owners = metadata["ownerReferences"]?.sequence ?? []
        if owners.count(where: { $0["controller"] == true }) > 1 {
            self.fault("ownerReferences", "Invalid value: only one reference can have controller set to true")
        }
    }

    private mutating func checkFinalizers(_ object: Node, _ stored: Node?) {
        let known = ["orphan", "foregroundDeletion", "kubernetes", "customresourcecleanup.apiextensions.k8s.io"]
        for name in object.finalizers where !known.contains(name) && !(name.contains("/") && NameRules.isQualified(name)) {
            self.fault(
                "finalizers", "Invalid value: \"\(name)\": name is neither a standard finalizer name nor is it qualified")
        }
        guard let stored, stored.isBeingDeleted else { return }
        let new = object.finalizers.filter { !stored.finalizers.contains($0) }
        if !new.isEmpty {
            self.fault(
                "finalizers", "Forbidden: no new finalizers can be added if the object is being deleted, found new: \(new)",
                "FieldValueForbidden")
        }
    }

    private mutating func fault(_ field: String, _ message: String, _ reason: String = "FieldValueInvalid") {
        self.faults.append(Refusal.Cause(reason: reason, message: message, field: "metadata.\(field)"))
    }
}
