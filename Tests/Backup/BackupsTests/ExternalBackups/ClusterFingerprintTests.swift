internal import Backups
internal import Testing

@Suite("What identifies an external cluster")
struct ClusterFingerprintTests {
    @Test("The UID of kube-system is read from protobuf and JSON, but not from ciphertext")
    func kubeSystemUID() {
        let uid = "0f8fad5b-d9cb-469f-a165-70867728950e"
        let values = ["k8s\0\n\u{b}kube-system*$\(uid)2\0", #"{"metadata":{"uid":"\#(uid)"}}"#, "k8s:enc:kms:v2:\(uid):x", ""]
        #expect(
            values.map { ClusterFingerprint(clusterID: "1", kubeSystem: Array($0.utf8)).kubeSystemUID } == [uid, uid, nil, nil])
    }
}
