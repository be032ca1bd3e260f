import EtcdWire
import Testing

@Suite struct ErrorKindTests {
    @Test func kinds() {
        #expect(EtcdError(.outOfRange, "etcdserver: mvcc: required revision has been compacted").kind == .compacted)
        #expect(EtcdError(.outOfRange, "etcdserver: mvcc: required revision is a future revision").kind == nil)
        #expect(EtcdError(.unknown, "auth: user not found").kind == .userNotFound)
        #expect(EtcdError(.resourceExhausted, "grpc: received message larger than max (9 vs. 8)").kind == .messageTooLarge)
        #expect(EtcdError(.unavailable, "unix:///etcd.sock: permission denied").kind == nil)
    }

    @Test(arguments: ["", "rpc error: code = Unknown desc = "])
    func canceledWatches(prefix: String) {
        #expect(EtcdError(watchCancelReason: prefix + "etcdserver: permission denied").code == .permissionDenied)
        #expect(EtcdError(watchCancelReason: prefix + "etcdserver: invalid auth token").needsLogin)
        #expect(EtcdError(watchCancelReason: prefix + "other") == EtcdError(.aborted, "other"))
    }
}
