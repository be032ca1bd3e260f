import Glibc
import NIOCore
import NIOSSL
import Network
import Testing

@Suite struct ConnectionFailureTests {
    @Test("The errors of a lost host are described without SwiftNIO's type names")
    func reasons() {
        #expect(ConnectionFailure.reason(IOError(errnoCode: EHOSTUNREACH, reason: "connect")) == "No route to host")
        #expect(ConnectionFailure.reason(ChannelError.connectTimeout(.seconds(2))) == "the connection timed out")
        #expect(ConnectionFailure.reason(NIOSSLError.uncleanShutdown) == "it closed the connection")
        #expect(ConnectionFailure.reason(CancellationError()) == nil)
    }
}
