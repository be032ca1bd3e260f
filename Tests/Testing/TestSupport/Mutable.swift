internal import Synchronization

/// A value that tasks and threads share.
public final class Mutable<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    public init(_ value: Value) { self.state = Mutex(value) }

    public var value: Value {
        get { self.state.withLock { $0 } }
        set { self.state.withLock { $0 = newValue } }
    }
}
