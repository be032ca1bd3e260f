import Testing

@testable import Services

@Suite("URLs on which the HTTP client would trap are refused")
struct UnusableURLTests {
    @Test(arguments: [
        "http://127.0.0.1:99999", "http://[::1]:65536", "http://localhost:65536", "http://me:secret@127.0.0.1:99999/a",
        "http://127.0.0.1:99999?a=@localhost:1", "http://127.0.0.1:99999#@localhost:1",
    ])
    func port(url: String) async {
        #expect(await HeartbeatClient.request(url) == "the URL's port must be a number from 1 to 65535")
        #expect(await HTTPMetricsReader().metrics(at: url, as: nil) == nil)
    }

    @Test(arguments: ["http://%5B%5D/", "http://%5B:1/"])
    func host(url: String) async {
        #expect(await HeartbeatClient.request(url) == "the URL must have a host name or an IP address")
    }
}
