/// Waits for work, but no longer than so. The work goes on by itself then.
package func within(_ limit: Duration, _ clock: any WallClock, _ work: @escaping @Sendable () async -> Void) async {
    let (ends, end) = AsyncStream.makeStream(of: Void.self)
    Task {
        await work()
        end.finish()
    }
    let alarm = Task {
        try? await clock.sleep(for: limit)
        end.finish()
    }
    for await _ in ends {}
    alarm.cancel()
}
