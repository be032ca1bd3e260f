import EtcdWire
import MemberCore
import Testing

@Suite("The calls that a member serves")
struct ServedMethodsTests {
    @Test("They are those that etcd's API lists: none is declared and never served")
    func all() {
        // Streams, locks and elections are served beside the core.
        let listed = APIMethod.all.filter { $0.form == .unary && $0.path.hasPrefix("/etcdserverpb.") }
        #expect(Set(listed.map(\.path)) == Set(ClientRequest.methods.keys))
    }
}
