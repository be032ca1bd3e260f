import APIServer
import Testing

@Suite struct RefusalMessageTests {
    @Test("An error that is a question gets no further punctuation")
    func punctuation() {
        #expect(refusalMessage(["a", "did you mean b?"], consequence: "End.") == "a; did you mean b? End.")
        #expect(refusalMessage(["did you mean b?", "a"], consequence: "End.") == "did you mean b? a. End.")
    }

    @Test("Errors after the fifth are counted")
    func many() {
        #expect(refusalMessage(["a", "b", "c", "d", "e", "f", "g"], consequence: "End.") == "a; b; c; d; e; and 2 more. End.")
    }
}
