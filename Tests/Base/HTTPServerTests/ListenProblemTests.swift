import Glibc
import HTTPServer
import NIOCore
import Testing

@Suite("Why a server cannot listen")
struct ListenProblemTests {
    @Test(
        "is said in words",
        arguments: [
            (EADDRINUSE, "another controller, or another program, listens here"),
            (EADDRNOTAVAIL, "this machine does not have that address"), (EACCES, "this user may not listen here"),
        ])
    func words(code: CInt, words: String) {
        #expect(HTTPServer.listenProblem(IOError(errnoCode: code, reason: "bind")) == words)
    }

    @Test("and what has no words of ours keeps its own")
    func others() {
        #expect(HTTPServer.listenProblem(IOError(errnoCode: EMFILE, reason: "socket")).contains("socket"))
    }
}
