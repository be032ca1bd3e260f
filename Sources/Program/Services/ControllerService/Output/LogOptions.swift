internal import Client
internal import Glibc
internal import Logging
internal import Platform

/// Where and how a controller writes its log output.
package struct LogOptions {
    package static let levels = ["trace", "debug", "info", "notice", "warning", "error", "critical"]

    /// Nil for the live table on a terminal, and JSON lines elsewhere.
    package var format: LogFormat?
    var level: String
    /// Whether lines go to `controller.log` in the data directory, as they always do beside the live table.
    var usesFile: Bool

    package init(format: LogFormat?, level: String, usesFile: Bool = false) {
        self.format = format
        self.level = level
        self.usesFile = usesFile
    }

    var showsLiveTable: Bool { self.format == nil && Terminal.standardOutput().isTerminal }

    func makeLogger(dataDirectory: String) -> Logger {
        let (level, format, isLive) = (Logger.Level(rawValue: self.level) ?? .info, self.format ?? .json, self.showsLiveTable)
        let descriptor = isLive || self.usesFile ? Self.openFile(in: dataDirectory) : STDERR_FILENO
        let sink: @Sendable (String) -> Void = { line in
            Terminal.write(line, to: descriptor)
            // In the background there is no table to break.
            if isLive, !Terminal.isInForeground() { Terminal.write(line, to: STDERR_FILENO) }
        }
        return Logger(label: "quorate") { label in
            LineLogHandler(label: label, logLevel: level, format: format, clock: SystemClock(), write: sink)
        }
    }

    /// Returns -1, to which writes are dropped, if the file cannot be opened.
    private static func openFile(in directory: String) -> Int32 {
        try? RealDisk().makeDirectory(directory)
        return unsafe Glibc.open("\(directory)/controller.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
    }
}
