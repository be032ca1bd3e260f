import Platform
import Testing

@Suite("Hosts and ports")
struct HostAndPortTests {
    @Test(
        "are taken apart and put together again",
        arguments: [
            ("10.0.0.10:7301", "10.0.0.10", 7301), ("[fd00::1]:7301", "fd00::1", 7301), ("a.example:65535", "a.example", 65535),
        ])
    func whole(text: String, host: String, port: Int) {
        #expect(HostAndPort(text) == HostAndPort(host: host, port: port))
        #expect("\(HostAndPort(host: host, port: port))" == text)
    }

    @Test(
        "are not guessed",
        arguments: [
            "", ":1", "a", "a:", "a:0", "a:65536", "a:+1", "fd00::1:7301", "[fd00::1]", "[]:1", "[a]:1", "http://a:1", "a b:1",
            "[fe80::1%eth0]:1",
        ])
    func none(text: String) {
        #expect(HostAndPort(text) == nil)
    }

    @Test("have port 0 only where any free one will do")
    func anyPort() {
        #expect(HostAndPort("127.0.0.1:0", leastPort: 0) == HostAndPort(host: "127.0.0.1", port: 0))
        for text in ["127.0.0.1:", "7302", ":7302"] { #expect(HostAndPort(text, leastPort: 0) == nil) }
    }

    @Test("know a host with brackets, and one that stands for all addresses")
    func hosts() {
        #expect("\(HostAndPort(host: "[fd00::1]", port: 1))" == "[fd00::1]:1")
        for host in ["0.0.0.0", "::", "0:0:0:0:0:0:0:0"] { #expect(HostAndPort(host: host, port: 1).isEveryAddress) }
        for host in ["10.0.0.1", "::1", "name"] { #expect(!HostAndPort(host: host, port: 1).isEveryAddress) }
    }

    @Test(
        "are split at the last colon, unchecked",
        arguments: [
            ("a:1", "a", "1"), ("[::1]:x", "[::1]", "x"), ("::1:2", "::1", "2"), (":2379", "", "2379"), ("a:", "a", ""),
            ("a", "a", nil), ("[::1]", "[::1]", nil), ("", "", nil),
        ] as [(String, String, String?)])
    func split(text: String, host: String, port: String?) {
        let parts = HostAndPort.split(text)
        #expect(String(parts.host) == host)
        #expect(parts.port.map { String($0) } == port)
    }

    @Test(
        "tell which hosts are this machine",
        arguments: [
            ("127.0.0.1", true, true), ("127.9.9.9", true, true), ("::1", true, true), ("LocalHost", true, true),
            ("0.0.0.0", false, true), ("::", false, true), ("127.example.com", false, false), ("0127.0.0.1", false, false),
            ("127.0.0.256", false, false), ("10.0.0.1", false, false), ("", false, false), ("127.1", false, true),
            ("127.0.0.1.nip.io", false, true),
        ])
    func thisMachine(host: String, isLoopback: Bool, isThisMachine: Bool) {
        #expect(isLoopbackHost(host) == isLoopback)
        #expect(meansThisMachine(host) == isThisMachine)
    }
}
