internal import Client
package import Platform

extension Controller {
    /// Runs a controller with the log output, live table and drills of the command line.
    package static func run(_ options: RunOptions, _ logging: LogOptions) async throws {
        let log = logging.makeLogger(dataDirectory: options.dataDirectory)
        let table: StatusDisplay = { await LiveScreen(client: $0, clock: SystemClock()).run() }
        try await self.run(options, log: log, display: logging.showsLiveTable ? table : nil) { environment in
            let runner = DrillRunner(
                directory: environment.baseDirectory, dataDirectory: absolutePath(options.dataDirectory),
                runtime: environment.runtime, authorities: environment.authorities, clock: SystemClock())
            return DrillSchedules(server: environment.server, runner: runner, metrics: environment.metrics, log: log)
        }
    }

    /// Prints what `--recover` finds.
    /// - Returns: What the command ends with: without approval the controller does not run. It is not thrown, because the
    ///   optimizer of Swift 6.3 fails on that.
    @inline(never)
    package static func show(_ recovery: RecoveryRun, _ options: RunOptions, logFormat: LogFormat?) async throws -> CommandError
    {
        let log = LogOptions(format: logFormat ?? .text, level: "warning").makeLogger(dataDirectory: options.dataDirectory)
        return try await self.preview(recovery, options, log: log) { Output.standard().print($0) } ?? .quietly(.unsafe)
    }
}
