internal import Platform

/// Random writes before, during and after a period. They depend only on the seed.
struct RandomEditHistory {
    typealias Field = EditableObject.Field

    enum Phase: CaseIterable {
        case before, during, after
    }

    /// The kubectl command that makes an edit.
    enum Method: CaseIterable {
        case apply, serverSideApply, patch, replace
    }

    struct Write: CustomStringConvertible {
        enum Action {
            case create([Field: Node], Method)
            /// A nil value removes the field.
            case edit(Field, Node?, Method)
            case delete
            /// An autoscaler's write to the scale subresource.
            case scale(replicas: Int)
            /// An operator's write to the status subresource.
            case status(Int)
        }

        var phase: Phase
        var object: EditableObject
        var action: Action

        /// Whether an undo of the period must take it back.
        var isMistake: Bool {
            switch self.action {
            case .create, .edit, .delete: self.phase == .during
            case .scale, .status: false
            }
        }

        var description: String {
            let action =
                switch self.action {
                case .create(let values, let method): "\(method) \(self.object.manifest(with: values).compactJSON)"
                case .edit(let field, let value, let method): "\(method) \(field.path): \(value?.compactJSON ?? "removed")"
                case .delete, .scale, .status: "\(self.action)"
                }
            return "\(self.phase) \(self.object.name) \(action)"
        }
    }

    private(set) var writes: [Write] = []
    /// The objects that existed at any time.
    private(set) var objects: [EditableObject] = []
    private var state: [EditableObject: [Field: Node]] = [:]
    private var stateAfterPeriod: [EditableObject: [Field: Node]] = [:]
    private var random: SeededRandom
    private var counter = 0

    init(seed: UInt64, operations: Int) {
        self.random = SeededRandom(seed: seed)
        for kind in EditableObject.Kind.allCases + [.deployment, .deployment, .database, .database] {
            self.create(kind, in: .before)
        }
        for phase in Phase.allCases {
            for _ in 0..<operations / 3 { self.addWrite(in: phase) }
            if phase == .during { self.stateAfterPeriod = self.state }
        }
    }

    /// The fields that were edited both in the period and after it. Only these may be reported as conflicts.
    func fieldsChangedAgain(of object: EditableObject) -> Set<Field> {
        self.editedFields(of: object, in: .during).intersection(self.editedFields(of: object, in: .after))
    }

    func isCreatedInPeriod(_ object: EditableObject) -> Bool {
        self.writes.first { $0.object == object }?.phase == .during
    }

    func isDeletedAfterPeriod(_ object: EditableObject) -> Bool {
        self.stateAfterPeriod[object] != nil && self.state[object] == nil
    }

    private func editedFields(of object: EditableObject, in phase: Phase) -> Set<Field> {
        let writes = self.writes.filter { $0.object == object && $0.phase == phase }
        return Set(writes.compactMap { if case .edit(let field, _, _) = $0.action { field } else { nil } })
    }

    private mutating func addWrite(in phase: Phase) {
        // The twin lacks the objects that the period created, so they are not written again.
        let candidates = self.objects.filter { object in
            self.state[object] != nil && !self.isCreatedInPeriod(object)
        }
        if candidates.isEmpty || self.random.chance(0.06) {
            return self.create(self.pick(EditableObject.Kind.allCases), in: phase)
        }
        let object = self.pick(candidates)
        let action: Write.Action
        switch (Int.random(in: 0..<100, using: &self.random), object.kind) {
        case (0..<(phase == .during ? 7 : 3), _):
            action = .delete
            self.state[object] = nil
        case (75..., .deployment): action = .scale(replicas: self.pick([1, 2, 3]))
        case (75..., .database): action = .status(self.writes.count)
        default: action = self.edit(object, in: phase)
        }
        self.writes.append(Write(phase: phase, object: object, action: action))
    }

    private mutating func create(_ kind: EditableObject.Kind, in phase: Phase) {
        let object = EditableObject(kind: kind, name: "\(kind)-\(self.objects.count)")
        var values: [Field: Node] = [:]
        for field in object.fields where field.shape == .requiredString || self.random.chance(0.5) {
            values[field] = self.newValue(of: field, current: nil)
        }
        let method = self.pick([Method.apply, .serverSideApply])
        self.objects.append(object)
        self.state[object] = values
        self.writes.append(Write(phase: phase, object: object, action: .create(values, method)))
    }

    private mutating func edit(_ object: EditableObject, in phase: Phase) -> Write.Action {
        // A conflict holds back its whole object, so frequent conflicts would leave little to compare.
        let mistakes = phase == .after ? self.editedFields(of: object, in: .during) : []
        let others = object.fields.filter { !mistakes.contains($0) }
        let field = self.pick(others.isEmpty || self.random.chance(0.3) ? object.fields : others)
        let current = self.state[object]?[field]
        let removes = current != nil && field.shape != .requiredString && self.random.chance(0.4)
        var value = removes ? nil : self.newValue(of: field, current: current)
        // A field that returns to the value of the period counts as not changed again, which a twin cannot express.
        if mistakes.contains(field), value == self.stateAfterPeriod[object]?[field] {
            value = self.newValue(of: field, current: nil)
        }
        self.state[object]?[field] = value
        return .edit(field, value, self.pick(Method.allCases))
    }

    private mutating func newValue(of field: Field, current: Node?) -> Node {
        self.counter += 1
        // Eight letters and digits are valid as a label, as an image and as the Base64 of a Secret.
        let text = Node.string("v\(1_000_000 + self.counter)")
        switch (field.shape, field.steps.last) {
        case (.integer, _): return .int(self.counter)
        case (.item(let key), .item(let name)?): return .mapping(["name": .string(name), key: text])
        case (.atomicMap, _): return .mapping(["app": text])
        case (.atomicList, _):
            let items = current?.sequence ?? ["first"]
            return .sequence(items.count > 1 && self.random.chance(0.5) ? Array(items.dropFirst()) : items + [text])
        default: return text
        }
    }

    private mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int.random(in: elements.indices, using: &self.random)]
    }
}
