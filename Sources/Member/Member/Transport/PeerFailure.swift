internal import Glibc
internal import MemberCore
internal import NIOCore
internal import NIOPosix
internal import Network

/// Why a peer does not answer, in words for the log.
enum PeerFailure {
    static let noAnswer = "it ended the connection without an answer, or was silent"

    static func reason(_ error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            if let first = error.connectionErrors.first { return self.reason(first.error) }
            return (error.dnsAError ?? error.dnsAAAAError).map { "the name is not found: \($0)" } ?? "no address answers"
        case let error as IOError:
            return unsafe strerror(error.errnoCode).map { unsafe String(cString: $0) } ?? "error \(error.errnoCode)"
        case ChannelError.connectTimeout: return "no connection in time"
        case ChannelError.eof: return "the peer closed the connection"
        case let error as CertificateError: return error.message
        default: return String("\(error)".prefix(300))
        }
    }

    /// What came of asking a peer for a stream, where it gave none; nil where that says nothing of the connection.
    static func event(
        _ outcome: PeerOutcome, _ peer: UInt64, _ clusterID: UInt64, _ channel: any Channel
    ) -> MemberEventLog.Event? {
        let reason: String
        switch outcome {
        case .accepted, .removed: return nil
        case .clusterIDMismatch: return .stranger(peer, clusterID: clusterID)
        case .notFound: reason = "it does not know this member, or not yet"
        case .incompatibleVersion: reason = "its version and this one do not work together"
        case .failed(let text): reason = text
        }
        return .peerFailed(peer, url: channel.remoteAddress?.description ?? "", reason: reason)
    }
}
