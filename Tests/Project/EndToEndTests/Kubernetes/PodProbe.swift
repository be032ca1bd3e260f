internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import Platform

/// A probe of a container, asked over HTTP as the kubelet does.
struct PodProbe {
    private let url: String
    private let period: Duration
    private let limit: Int
    private var failures = 0
    private var next = ContinuousClock.now

    /// - Parameter spec: Such as `readinessProbe`. Nil makes none.
    init?(_ spec: Node?, at address: String) {
        guard let spec, let get = spec["httpGet"], let path = get["path"]?.string, let port = get["port"]?.int else {
            return nil
        }
        self.url = "http://\(address):\(port)\(path)"
        self.period = .seconds(Int64(spec["periodSeconds"]?.int ?? 10))
        self.limit = Int(spec["failureThreshold"]?.int ?? 3)
    }

    /// What it says; nil while its next turn has not come, or too few have failed.
    mutating func ask() async -> Bool? {
        guard self.next <= .now else { return nil }
        self.next = .now + self.period
        let answer = try? await HTTPClient.shared.execute(HTTPClientRequest(url: self.url), timeout: .seconds(5))
        if let answer, (200..<400).contains(answer.status.code) {
            // Its connection is of use again only when all was read.
            _ = try? await answer.body.collect(upTo: 1 << 16)
            self.failures = 0
            return true
        }
        self.failures += 1
        return self.failures < self.limit ? nil : false
    }
}
