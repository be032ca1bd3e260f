package import AsyncHTTPClient
package import NIOCore

extension HTTPClient {
    /// A client on the shared event loops. The caller shuts it down, or keeps it for the life of the process.
    ///
    /// It follows no redirects, because their URLs would not pass through ``checked(_:)``.
    ///
    /// - Parameters:
    ///   - retriesConnection: Whether a refused connection is tried again until `connectTimeout`, and not reported at once.
    ///   - configure: Sets what only one caller needs.
    package static func make(
        connectTimeout: TimeAmount? = nil, retriesConnection: Bool,
        configure: (inout Configuration) -> Void = { _ in }
    ) -> HTTPClient {
        var configuration = Configuration()
        configuration.timeout.connect = connectTimeout
        configuration.connectionPool.retryConnectionEstablishment = retriesConnection
        configuration.redirectConfiguration = .disallow
        configure(&configuration)
        return HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }
}
