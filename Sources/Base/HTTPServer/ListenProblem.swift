internal import Glibc
internal import NIOCore

extension HTTPServer {
    /// Why ``start(opens:)`` cannot listen, in words for who chose the address.
    package static func listenProblem(_ error: any Error) -> String {
        if let error = error as? SocketAddressError.UnknownHost { return "no address is known: \(error.errorDescription)" }
        switch (error as? IOError)?.errnoCode {
        case EADDRINUSE: return "another controller, or another program, listens here"
        case EADDRNOTAVAIL: return "this machine does not have that address"
        case EACCES: return "this user may not listen here"
        default: return "\(error)"
        }
    }
}
