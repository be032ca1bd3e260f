internal import KubernetesStorage
internal import Platform

extension FuzzTarget {
    /// Reads the bytes as a key and as a value, and uses the object in every way.
    package static func decodeKubernetes(_ bytes: [UInt8]) {
        if let key = StorageKey(bytes) { precondition(key.bytes == bytes) }
        _ = KeyLayout(inferredFrom: bytes, value: bytes)
        if let metadata = ObjectMetadata(bytes), let resource = APIResource.builtIn(named: metadata.kind) {
            _ = ObjectSummary(key: KeyLayout().key(resource, name: metadata.name), value: bytes)
        }
        var editor = ObjectEditor(bytes)
        try? editor.cancelDeletion(earlier: bytes)
        try? editor.retainVolume()
        guard let object = try? DecodedObject(bytes, revision: 1) else { return }
        let cleaned = object.cleanedForApply()
        precondition(object.differences(from: object).isEmpty)
        precondition((object.differences(from: cleaned) + object.unknown).allSatisfy { $0.utf8.allSatisfy { $0 >= 0x20 } })
        _ = object.fieldManager(since: object)
        _ = cleaned.hidingSecretData().node.yaml()
    }

    /// Values in each encoding, and keys.
    package static func kubernetesSeeds() -> [[UInt8]] {
        let texts = ["/registry/services/specs/shop/web", "/registry/example.com/zones/a", "k8s:enc:aescbc:v1:key1:x"]
        return KubernetesSample.allCases.map(\.value) + texts.map { Array($0.utf8) }
    }
}
