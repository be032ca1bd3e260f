internal import Platform
internal import Synchronization

/// How things go on: the server, its controllers, the nodes, the watches.
extension FakeKubernetes {
    /// Lets happen what is due by the clock: pods that start again, nodes that count as lost, watches that end, bookmarks.
    /// Each request does so too. Returns when that is done; where pods are slow, when it has begun.
    package func settle() async {
        while let order = self.withServer({ $0.nextOrder() }) {
            if self.host.isSlow {
                Task {
                    await self.carryOut(order)
                    // What waited for it, such as the next pod on the same claim.
                    await self.settle()
                }
            } else {
                await self.carryOut(order)
            }
        }
        self.wake { _ in }
    }

    private func carryOut(_ order: PodOrder) async {
        switch order {
        case .start(let pod):
            let state = await self.host.start(pod)
            self.withServer { $0.started(pod.uid, state) }
        case .stop(let pod):
            await self.host.stop(pod)
            self.withServer { $0.stopped(pod.uid) }
        }
    }

    /// Runs something on the server, then its controllers, and wakes the watches when that changed anything.
    @discardableResult
    func withServer<T>(_ body: (inout APIServer) -> T) -> T {
        let now = self.clock.now()
        let (result, isChanged) = self.state.withLock { state in
            state.server.now = now
            let before = state.server.table.version
            let result = body(&state.server)
            state.server.work()
            return (result, state.server.table.version != before)
        }
        if isChanged { self.wake { _ in } }
        return result
    }

    /// Changes something, and lets all watches look again.
    func wake(_ change: (inout State) -> Void) {
        let waiting = self.state.withLock { state in
            change(&state)
            state.pulse += 1
            defer { state.waiting = [:] }
            return state.waiting.sorted { $0.key < $1.key }.map(\.value)
        }
        for watch in waiting { watch.resume() }
    }

    /// Returns when watches have to look again, or the task is cancelled.
    func wait(after pulse: Int) async {
        let id = self.state.withLock { state in
            state.nextWatch += 1
            return state.nextWatch
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let goesOn = self.state.withLock { state in
                    if Task.isCancelled || state.pulse != pulse { return true }
                    state.waiting[id] = continuation
                    return false
                }
                if goesOn { continuation.resume() }
            }
        } onCancel: {
            self.state.withLock { $0.waiting.removeValue(forKey: id) }?.resume()
        }
    }
}
