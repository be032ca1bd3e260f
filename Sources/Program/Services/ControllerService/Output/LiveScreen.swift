internal import Client
internal import EtcdWire
internal import Glibc
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization
internal import UnixSignals

/// The live table on standard output, drawn twice a second while the program is in the foreground.
final class LiveScreen: Sendable {
    private let client: any StoreClient
    private let clock: SystemClock
    private let screen = Mutex(Screen())

    init(client: any StoreClient, clock: SystemClock) {
        self.client = client
        self.clock = clock
    }

    func run() async {
        await withTaskGroup { group in
            group.addTask {
                // After Ctrl-Z and `fg` the shell's lines stand below the table: the next one begins after them.
                for await _ in await UnixSignalsSequence(trapping: .sigcont) { self.screen.withLock { $0 = Screen() } }
            }
            await self.draw()
            group.cancelAll()
        }
    }

    private func draw() async {
        let objects = ObjectStore(self.client)
        while !Task.isCancelled {
            if Terminal.isInForeground() {
                let clusters = (try? await objects.list(EtcdCluster.self).items) ?? []
                let terminal = Terminal.standardOutput()
                let lines = LiveTable.lines(
                    clusters, now: self.clock.now(), style: terminal.style, width: terminal.width, height: terminal.height)
                // It may have been put into the background while it asked.
                if Terminal.isInForeground() { Terminal.draw(self.screen.withLock { $0.redraw(lines) }, to: STDOUT_FILENO) }
            } else {
                self.screen.withLock { $0 = Screen() }
            }
            try? await self.clock.sleep(for: .milliseconds(500))
        }
    }
}
