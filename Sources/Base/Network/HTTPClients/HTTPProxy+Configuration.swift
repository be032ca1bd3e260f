package import AsyncHTTPClient
package import Platform

extension HTTPProxy {
    package var configuration: HTTPClient.Configuration.Proxy {
        if self.isSOCKS { return .socksServer(host: self.host, port: self.port) }
        let authorization = self.login.first.map {
            HTTPClient.Authorization.basic(username: $0, password: self.login.dropFirst().first ?? "")
        }
        return .server(host: self.host, port: self.port, authorization: authorization)
    }
}
