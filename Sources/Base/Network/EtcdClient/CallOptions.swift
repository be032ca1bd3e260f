/// The headers and time limits of one call. Each limit counts from the call's start, so it includes connecting.
struct CallOptions: Sendable {
    /// For the whole call. It is also sent to the server.
    var timeout: Duration?
    /// For sending the request. A call that exceeds it is never sent.
    var sendTimeout: Duration?
    /// For receiving the first message.
    var firstResponseTimeout: Duration?
    /// Identifies the user.
    var token: String?
    /// Makes a member that loses its leader end the call, instead of keeping silent.
    var requiresLeader = false
    /// Keeps the request stream open, for calls that a server ends when the requests end.
    var staysOpen = false
}
