internal import Glibc
internal import Platform

/// Where output goes, and what may be written there.
package struct Terminal: Sendable, Hashable {
    package var isTerminal: Bool
    package var style: Style
    /// Columns and rows; nil when there is no terminal.
    package var width: Int?
    package var height: Int?

    static let none = Terminal(isTerminal: false, style: .plain, width: nil, height: nil)

    /// Standard output as it is now: asked again for each drawing, since windows change.
    package static func standardOutput() -> Terminal {
        guard isatty(STDOUT_FILENO) == 1, ProcessEnvironment.variable("TERM") != "dumb" else { return .none }
        let style = Style(isColoured: (ProcessEnvironment.variable("NO_COLOR") ?? "").isEmpty)
        var size = winsize()
        let known = unsafe ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
        return Terminal(
            isTerminal: true, style: style, width: known ? Int(size.ws_col) : nil, height: known ? Int(size.ws_row) : nil)
    }

    /// Whether this program has the terminal of standard output to itself. In the background the shell writes there, or
    /// another program.
    package static func isInForeground() -> Bool {
        tcgetpgrp(STDOUT_FILENO) == getpgrp()
    }

    /// Lets a server that was put into the background go on when it writes to a terminal where `stty tostop` is set.
    package static func writeFromBackground() {
        signal(SIGTTOU, SIG_IGN)
    }

    /// Whether a person can be asked.
    package static func canAsk() -> Bool {
        isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1
    }

    /// Writes a text with its control characters escaped, since it may quote files, keys or the output of members.
    package static func write(_ text: String, to descriptor: Int32) {
        self.draw(self.escaped(text), to: descriptor)
    }

    /// Replaces control characters with escapes such as `\x1b`. Line feeds, tabs and the colors of ``Style`` are kept.
    static func escaped(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 < 0x20 && $0 != 0x0A || $0 == 0x7F || $0 == 0xC2 }) else { return text }
        var result = String.UnicodeScalarView()
        var rest = text.unicodeScalars[...]
        while let scalar = rest.popFirst() {
            let isColor = scalar == "\u{1B}" && rest.starts(with: Style.tag.unicodeScalars)
            if isColor { rest = rest.dropFirst(Style.tag.unicodeScalars.count) }
            if scalar.properties.generalCategory != .control || scalar == "\n" || scalar == "\t" || isColor {
                result.append(scalar)
            } else {
                result += "\\x\(scalar.value < 16 ? "0" : "")\(String(scalar.value, radix: 16))".unicodeScalars
            }
        }
        return String(result)
    }

    /// Writes a text as it is, for output that moves the cursor. The program exits if nobody reads standard output.
    package static func draw(_ text: String, to descriptor: Int32) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = unsafe bytes.withUnsafeBytes { unsafe Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            if count < 0 && errno == EPIPE && descriptor == STDOUT_FILENO { Self.endUnread() }
            guard count > 0 else { return }
            bytes = bytes.dropFirst(count)
        }
    }

    /// Ends the program as soon as nobody reads standard output any more, also while there is nothing to write: for commands
    /// that only look, and would wait for ever.
    package static func endWithReader() {
        startThread(named: "reader") {
            // Errors and hang-ups are reported without being asked for.
            var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
            while unsafe poll(&output, 1, -1) < 0 && errno == EINTR {}
            if Int32(output.revents) & (POLLERR | POLLHUP) != 0 { Self.endUnread() }
        }
    }

    /// Ends the program as a closed pipe ends other tools: by SIGPIPE, which the network library turns off.
    private static func endUnread() -> Never {
        signal(SIGPIPE, SIG_DFL)
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        unsafe sigaddset(&signals, SIGPIPE)
        unsafe pthread_sigmask(SIG_UNBLOCK, &signals, nil)
        raise(SIGPIPE)
        // No signal of its own ends the first process of a container.
        _exit(128 + SIGPIPE)
    }
}
