internal import EtcdWire
internal import Platform
internal import TestSupport
internal import Testing

extension Story {
    /// A rehearsal decrypts a Secret with its key, and fails with another key of the same name.
    func rehearseDecryption() async throws {
        // As kube-apiserver 1.34.3 stored it.
        let stored = """
            azhzOmVuYzphZXNjYmM6djE6a2V5MToBjYwlp9sTkao1uPgtCDIqwFH7VlfdsJFDDn0kSO5oZDiwKi8Rz7B+YFa6wRgFGX3oRcXiQwR+7/C2\
            cugks2CEbQJpKiTpXT+zmagC61bufzwdHo5kKVHq61v7C2TJLfIW4KmZSfgyDXEPFa/jf0Ff7SUUIUCj4r65/+xXAnr2Iy3iLbPkDG+4lY26\
            tYo9+s3ahpG2bnzLcmdQVB+lLwhzQtrLbPlQ9l5HgSpGvxsKkmtYwlex8klDLt5f8/3CrzvLR+NZ+DAkqeROE99l/Wf63w9vU3vMlAgqKloF\
            PJq6RlTvr5pZdpcLzUvnALShJiA=
            """
        let key = Array("/registry/secrets/default/db".utf8)
        let connection = self.clients.connection()
        let revision = try await connection.put(PutRequest(key: key, value: Base64.decode(stored.utf8) ?? [])).header.revision
        _ = try await connection.deleteRange(DeleteRangeRequest(key: key))
        try await self.waitUntilBackedUp(try await self.clients.nextWrite().acknowledgedAt)
        func rehearse(secret: String) async throws -> String {
            let path = "\(self.workspace.path)/encryption.yaml"
            let providers = "[{aescbc: {keys: [{name: key1, secret: '\(secret)'}]}}, {identity: {}}]"
            try Files.write(
                "{kind: EncryptionConfiguration, resources: [{resources: [secrets], providers: \(providers)}]}", to: path)
            return try await self.readStore(["rehearse", "--to-revision", "\(revision)", "--encryption-provider-config", path])
        }
        let report = try await rehearse(secret: "gXQJloeiZiH04s3XzAOz2s7bP7liJVsar9Azyr6DFTA=")
        try #require(report.contains("1 Secret can be decrypted with aescbc:v1:key1"), "\(report)")
        let error = try await #require(throws: TestSupportError.self) {
            try await rehearse(secret: Base64.encode([UInt8](repeating: 7, count: 32)))
        }
        try #require("\(error)".contains("a different key under the name aescbc:v1:key1"), "\(error)")
    }
}
