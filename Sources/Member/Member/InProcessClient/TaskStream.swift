internal import EtcdFiles
internal import HTTPServer
internal import Synchronization

/// A server-streaming call that a task serves. The task is cancelled when the client goes, and waits while it does not read.
final class TaskStream: StreamHandler {
    /// Sends a message, and returns when the client takes more: false if it is gone.
    typealias Send = @Sendable ([UInt8]) async -> Bool
    typealias Body = @Sendable (_ request: [UInt8], _ send: @escaping Send) async throws(GRPCStatus) -> Void

    private struct State {
        var task: Task<Void, Never>?
        var isClosed = false
        /// Whether the client reads again since it was last too slow.
        var isWritable = false
        var writer: CheckedContinuation<Void, Never>?
    }

    private let call: StreamCall
    private let calls: InProcessClient
    private let body: Body
    private let state = Mutex(State())

    init(_ call: StreamCall, _ calls: InProcessClient, _ body: @escaping Body) {
        self.call = call
        self.calls = calls
        self.body = body
    }

    func received(_ message: RawSpan) -> StreamDemand {
        let bytes = [UInt8](copying: message)
        self.state.withLock { state in
            guard !state.isClosed, state.task == nil else { return }
            state.task = Task { await self.run(bytes) }
        }
        return .more
    }

    private func run(_ request: [UInt8]) async {
        var status = GRPCStatus.ok
        do throws(GRPCStatus) { try await self.body(request) { await self.send($0) } } catch { status = error }
        var batch = ReplyBatch()
        batch.finish(self.call.id, status)
        self.calls.send(batch)
    }

    private func send(_ message: [UInt8]) async -> Bool {
        let isClosed = self.state.withLock { state in
            state.isWritable = false
            return state.isClosed
        }
        if isClosed { return false }
        var batch = ReplyBatch()
        batch.message(self.call, message)
        self.calls.send(batch)
        if self.call.canWrite { return true }
        await withCheckedContinuation { (writer: CheckedContinuation<Void, Never>) in
            let isReady = self.state.withLock { state in
                let isReady = state.isWritable || state.isClosed
                if !isReady { state.writer = writer }
                return isReady
            }
            if isReady { writer.resume() }
        }
        return self.state.withLock { !$0.isClosed }
    }

    func receivedEnd() {}

    func becameWritable() { self.wake { $0.isWritable = true } }

    func closed(_ end: StreamEnd) {
        self.wake { $0.isClosed = true }
        self.state.withLock(\.task)?.cancel()
    }

    private func wake(_ change: (inout State) -> Void) {
        let writer = self.state.withLock { state in
            change(&state)
            defer { state.writer = nil }
            return state.writer
        }
        writer?.resume()
    }
}
