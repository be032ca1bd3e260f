internal import Testing

@testable import Client

@Suite("Control characters in output")
struct EscapingTests {
    @Test("Control characters are escaped, except line feeds, tabs and our own colors")
    func escaping() {
        let red = Style(isColoured: true).paint("é", .red)
        #expect(Terminal.escaped("\(red)\t\u{1B}[2J\r\u{9B}\u{7}\n") == "\u{1B}[31mé\u{1B}[0m\t\\x1b[2J\\x0d\\x9b\\x07\n")
    }

    @Test("A color sequence in a path or key is escaped, also inside our own colors")
    func foreignColors() {
        let key = "/a\u{1B}[31mb\u{1B}[0m"
        #expect(Terminal.escaped(key) == #"/a\x1b[31mb\x1b[0m"#)
        #expect(Terminal.escaped(Style(isColoured: true).paint(key, .bold)) == "\u{1B}[1m/a\\x1b[31mb\\x1b[0m\u{1B}[0m")
    }
}
