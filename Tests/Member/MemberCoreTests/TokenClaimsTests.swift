import Platform
import Testing

@testable import MemberCore

@Suite("What tokens say")
struct TokenClaimsTests {
    private static let now = Timestamp(seconds: 1_000)
    private static let header = #"{"alg":"RS256","typ":"JWT"}"#

    private static func read(_ claims: String, header: String = Self.header) -> TokenClaims? {
        TokenClaims(header: Array(header.utf8), claims: Array(claims.utf8), method: "RS256", now: self.now)
    }

    @Test("Claims are written as etcd does, and read back")
    func written() {
        let claims = TokenClaims(user: "al\"ice", revision: 7)
        let json = claims.json(until: Self.now + .seconds(5))
        #expect(String(decoding: json, as: UTF8.self) == #"{"exp":1005,"revision":7,"username":"al\"ice"}"#)
        #expect(Self.read(String(decoding: json, as: UTF8.self)) == claims)
    }

    @Test(
        "Claims that hold",
        arguments: [
            #"{"username":"a","revision":7}"#, #"{"username":"a","revision":7.0,"exp":1001}"#,
            #"{"username":"a","revision":7.9,"exp":0,"nbf":0,"aud":["x",{"y":1}]}"#,
            #"{"username":"a","revision":7,"iat":1000,"nbf":1000,"exp":1001.5}"#,
        ])
    func holding(claims: String) {
        #expect(Self.read(claims) == TokenClaims(user: "a", revision: 7))
    }

    @Test(
        "Claims that do not hold, or say nothing",
        arguments: [
            #"{"username":"a","revision":7,"exp":1000}"#, #"{"username":"a","revision":7,"exp":"2000"}"#,
            #"{"username":"a","revision":7,"nbf":1001}"#, #"{"username":"a","revision":7,"iat":1001}"#,
            #"{"username":"a"}"#, #"{"revision":7}"#, #"{"username":1,"revision":7}"#, #"{"username":"a","revision":"7"}"#,
            #"{"username":"a","revision":-7}"#, #"{"username":"a","revision":1e300}"#, "", "[]", "7", "{",
        ])
    func notHolding(claims: String) {
        #expect(Self.read(claims) == nil)
    }

    @Test("A token does not choose how it is checked", arguments: ["", "{}", #"{"alg":"none"}"#, #"{"alg":"HS256"}"#])
    func method(header: String) {
        #expect(Self.read(#"{"username":"a","revision":7}"#, header: header) == nil)
    }
}
