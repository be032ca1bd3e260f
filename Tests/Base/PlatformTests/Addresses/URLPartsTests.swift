import Platform
import Testing

@Suite("The parts of URLs")
struct URLPartsTests {
    @Test(
        "A host is read as it was written",
        arguments: [
            "10.0.0.1", "0.0.0.0", "my_host", "Etcd.Example", "bücher.example", "xn--bcher-kva.example", "a%41", "a b", "*.a",
            "", "fd00::1", "FD00:0::A", "::ffff:10.0.0.1", "fe80::1%eth0", "fe80::1%25eth0",
        ])
    func hosts(host: String) throws {
        let url = "https://\(HostAndPort(host: host, port: 2379))"
        let parts = try #require(URLParts(url))
        #expect(Array(parts.host.utf8) == Array(host.utf8))
        #expect(parts.scheme == "https" && parts.port == 2379 && parts.isStandard)
        #expect(parts.isBracketed == host.contains(":"))
        #expect(parts.isPortOnly == host.isEmpty)
        #expect(URLParts.host(of: url) == host)
    }

    @Test(
        "A port may be left out, and some spellings are not standard",
        arguments: [
            ("a", nil, true), ("[::1]", nil, true), ("a:0", 0, true), ("a:080", 80, true), ("a:65535", 65535, true),
            (":2379", 2379, true), ("a:", nil, false), ("a:+80", 80, false), ("::1:2379", 2379, false),
        ] as [(String, Int?, Bool)])
    func ports(text: String, port: Int?, isStandard: Bool) throws {
        let parts = try #require(URLParts(text))
        #expect(parts.scheme == nil && parts.port == port && parts.isStandard == isStandard)
    }

    @Test(
        "What is no port is refused",
        arguments: ["a:65536", "a:99999", "a:99999999999999999999", "a:-1", "a:+", "a:http", "a:1 ", "a:1?x", "u:p@a:x"])
    func noPort(text: String) {
        #expect(URLParts("http://" + text) == nil)
    }

    @Test(
        "A user, a password and a path are not decoded",
        arguments: [
            ("a:1/", [], "/"), ("a:1/b:2/%41 [?", [], "/b:2/%41 [?"), ("u@a:1", ["u"], ""), ("u:@a:1", ["u", ""], ""),
            ("u:p%40@a:1", ["u", "p%40"], ""), ("u:p:#?[%40@x@a:1/@", ["u", "p:#?[%40@x"], "/@"),
        ] as [(String, [String], String)])
    func others(text: String, login: [String], path: String) throws {
        let parts = try #require(URLParts("HTTP://" + text))
        #expect(parts.scheme == "HTTP" && parts.host == "a" && parts.port == 1)
        #expect(parts.login == login && parts.path == path)
    }

    @Test("The end of an IPv6 address without brackets is a port only where one is expected")
    func bareIPv6() {
        #expect(URLParts("fd00::1:80")?.host == "fd00::1")
        #expect(URLParts("fd00::1:80", bareIPv6HasPort: false)?.host == "fd00::1:80")
        #expect(URLParts("[fd00::1]:80", bareIPv6HasPort: false)?.port == 80)
    }

    @Test(
        "The scheme is split off whatever follows",
        arguments: [
            ("unix://localhost:2379", "unix", "localhost:2379"), ("unixs:///run/a b.sock", "unixs", "/run/a b.sock"),
            ("unix://a:b", "unix", "a:b"), (" http://a", " http", "a"), ("a:1", nil, "a:1"), ("", nil, ""),
        ] as [(String, String?, String)])
    func schemes(url: String, scheme: String?, rest: String) {
        let parts = URLParts.splitScheme(url)
        #expect(parts.scheme.map { String($0) } == scheme)
        #expect(String(parts.rest) == rest)
    }
}
