/// How text is marked on a terminal. Plain everywhere else, and where `NO_COLOR` is set.
package struct Style: Sendable, Hashable {
    package enum Colour: String, Sendable, Hashable {
        case bold = "1"
        case dim = "2"
        case red = "31"
        case green = "32"
        case yellow = "33"
    }

    /// Follows each escape character of ``paint(_:_:)`` until ``Terminal/escaped(_:)`` removes it. It is random and never
    /// printed, so a color sequence in a path or key cannot pass for one of ours.
    static let tag = String(UInt64.random(in: (1 << 63)...UInt64.max), radix: 36)

    var isColoured: Bool

    package static let plain = Style(isColoured: false)

    /// The result must be printed with ``Terminal/write(_:to:)`` or a ``Screen``.
    package func paint(_ text: String, _ colour: Colour?) -> String {
        guard self.isColoured, let colour, !text.isEmpty else { return text }
        return "\u{1B}\(Self.tag)[\(colour.rawValue)m\(text)\u{1B}\(Self.tag)[0m"
    }

    func section(_ title: String, _ lines: [String]) -> [String] { ["", self.paint(title, .bold)] + lines }
}
