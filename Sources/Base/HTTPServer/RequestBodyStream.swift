internal import Synchronization

/// The body of a request that is handled while it is still arriving: a chunked one, or the messages of a WebSocket.
/// Nothing is buffered, so the handler must call ``consume(_:)`` before it returns.
package final class RequestBodyStream: Sendable {
    /// Receives each part on the connection's event loop, and nil at the end of the body. It must not block.
    package typealias Consumer = @Sendable ([UInt8]?) -> Void

    private let consumer = Mutex<Consumer?>(nil)

    package func consume(_ consumer: @escaping Consumer) { self.consumer.withLock { $0 = consumer } }

    func yield(_ bytes: some Sequence<UInt8>) { self.consumer.withLock { $0 }?(Array(bytes)) }

    func finish() { self.consumer.withLock { $0.take() }?(nil) }
}
