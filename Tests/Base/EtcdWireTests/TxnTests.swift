import EtcdWire
import Testing

@Suite("Transactions, as etcd encodes them")
struct TxnTests {
    /// Each is what etcd 3.5.1 answers, but for the ids and the term of the outermost header.
    @Test("The answer to a transaction within another has a header, which is empty")
    func nested() throws {
        let range = ResponseOp.range(RangeResponse(header: ResponseHeader(revision: 1)))
        let inner = TxnResponse(succeeded: true, responses: [range])
        let once = TxnResponse(header: ResponseHeader(revision: 2), succeeded: true, responses: [.txn(inner)])
        let innerBytes: [UInt8] = [0x0A, 0, 0x10, 1, 0x1A, 6, 0x0A, 4, 0x0A, 2, 0x18, 1]
        #expect(inner.encoded() == innerBytes)
        #expect(once.encoded() == [0x0A, 2, 0x18, 2, 0x10, 1, 0x1A, 14, 0x22, 12] + innerBytes)
        let twice = TxnResponse(responses: [.txn(TxnResponse(responses: [.txn(inner)]))])
        #expect(twice.encoded() == [0x0A, 0, 0x1A, 20, 0x22, 18, 0x0A, 0, 0x1A, 14, 0x22, 12] + innerBytes)
        #expect(try TxnResponse(decoding: twice.encoded()) == twice)
    }
}
