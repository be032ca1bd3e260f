package import Platform

/// What etcd's JSON Web Tokens say.
package struct TokenClaims: Sendable, Hashable {
    package var user: String
    /// Of users and roles, when the token was signed.
    package var revision: UInt64

    package init(user: String, revision: UInt64) {
        self.user = user
        self.revision = revision
    }

    /// - Parameter end: When the token ends.
    package func json(until end: Timestamp) -> [UInt8] {
        Array(#"{"exp":\#(end.seconds),"revision":\#(self.revision),"username":\#(quoted(self.user))}"#.utf8)
    }

    /// Reads the two parts of a token whose signature was right. Nil where it says another method than the one that it was
    /// checked by, does not hold now, or does not say who its bearer is.
    package init?(header: [UInt8], claims: [UInt8], method: String, now: Timestamp) {
        guard let header = try? Node.read(json: header), header["alg"]?.string == method,
            let claims = try? Node.read(json: claims), Self.hold(claims, now),
            let user = claims["username"]?.string, let number = claims["revision"].flatMap(Self.number),
            let revision = UInt64(exactly: number.rounded(.towardZero))
        else { return nil }
        self.init(user: user, revision: revision)
    }

    /// Whether the claims of time hold, as etcd reads them: in whole seconds; one that is 0 or not there always does.
    private static func hold(_ claims: Node, _ now: Timestamp) -> Bool {
        let now = Double(now.seconds)
        func check(_ name: String, _ isRight: (Double) -> Bool) -> Bool {
            guard let claim = claims[name] else { return true }
            guard let time = self.number(claim) else { return false }
            return time == 0 || isRight(time.rounded(.down))
        }
        return check("exp") { now < $0 } && check("iat") { $0 <= now } && check("nbf") { $0 <= now }
    }

    private static func number(_ node: Node) -> Double? {
        switch node.value {
        case .int(let value): Double(value)
        case .float(let value): value
        default: nil
        }
    }
}
