/// Stores a value on the heap, so that copying its container retains one reference and not each of the value's fields.
///
/// Specs, statuses and observations have hundreds of fields, and every decision copies them many times. The compiler also emits
/// the code for such a copy into each file that makes one. Use this for their large parts.
@propertyWrapper
package indirect enum Indirect<Value> {
    case stored(Value)

    package init(wrappedValue: Value) { self = .stored(wrappedValue) }

    package var wrappedValue: Value {
        get {
            switch self {
            case .stored(let value): value
            }
        }
        set { self = .stored(newValue) }
    }
}

extension Indirect: Sendable where Value: Sendable {}
extension Indirect: Equatable where Value: Equatable {}
extension Indirect: Hashable where Value: Hashable {}
