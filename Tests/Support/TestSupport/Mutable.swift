internal import Synchronization

/// A value that tasks and threads share.
package final class Mutable<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    package init(_ value: Value) { self.state = Mutex(value) }

    package var value: Value {
        get { self.state.withLock { $0 } }
        set { self.state.withLock { $0 = newValue } }
    }
}
