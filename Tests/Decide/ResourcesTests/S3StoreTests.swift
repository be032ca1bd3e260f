import Platform
import Resources
import Testing

@Suite("A bucket in the spec")
struct S3StoreTests {
    @Test(
        "What cannot be meant is refused, with the right form where there is one",
        arguments: [
            ("s3: {}", #"24: spec.backup.store.s3.bucket: required"#),
            (
                "s3: {bucket: ab}",
                #"33: spec.backup.store.s3.bucket: "ab": must be the name of a bucket: 3 to 63 lower-case letters, digits, "#
                    + #"- and ., a letter or digit first and last"#
            ),
            (
                "s3: {bucket: Backups}",
                #"33: spec.backup.store.s3.bucket: "Backups": must be the name of a bucket: 3 to 63 lower-case letters, "#
                    + #"digits, - and ., a letter or digit first and last"#
            ),
            (
                "s3: {bucket: 10.0.0.1}",
                #"33: spec.backup.store.s3.bucket: "10.0.0.1": must be the name of a bucket: 3 to 63 lower-case letters, "#
                    + #"digits, - and ., a letter or digit first and last"#
            ),
            (
                "s3: {bucket: a..b}",
                #"33: spec.backup.store.s3.bucket: "a..b": must be the name of a bucket: 3 to 63 lower-case letters, "#
                    + #"digits, - and ., a letter or digit first and last"#
            ),
            (
                "s3: {bucket: etcd, prefix: /a//b/}",
                #"47: spec.backup.store.s3.prefix: "/a//b/": must have single / between its parts, and none at its ends: "#
                    + #"write "a/b""#
            ),
            (
                "s3: {bucket: etcd, prefix: a/../b}",
                #"47: spec.backup.store.s3.prefix: "a/../b": must be at most 512 letters, digits, -, _ and ., with / "#
                    + #"between its parts"#
            ),
            (
                "s3: {bucket: etcd, region: E_U}",
                #"47: spec.backup.store.s3.region: "E_U": must be a region such as eu-central-1"#
            ),
            (
                "s3: {bucket: etcd, addressing: path}",
                #"51: spec.backup.store.s3.addressing: "path": must be Path or Host; did you mean Path?"#
            ),
            (
                "s3: {bucket: etcd, endpoint: 's3.example.com:9000'}",
                #"49: spec.backup.store.s3.endpoint: "s3.example.com:9000": must start with https:// or http://: "#
                    + #"write "#
                    + #"https://s3.example.com:9000"#
            ),
            (
                "s3: {bucket: etcd, endpoint: 'ftp://s3.example.com'}",
                #"49: spec.backup.store.s3.endpoint: "ftp://s3.example.com": must be an address such as "#
                    + #"https://s3.eu-central-1.amazonaws.com"#
            ),
            (
                "s3: {bucket: etcd, endpoint: 'https://s3.example.com/etcd/a'}",
                #"49: spec.backup.store.s3.endpoint: "https://s3.example.com/etcd/a": must end after the host: write "#
                    + #"https://s3.example.com, and put the rest in bucket and prefix"#
            ),
            (
                "s3: {bucket: etcd, endpoint: 'https://key:secret@s3.example.com'}",
                #"49: spec.backup.store.s3.endpoint: "https://key:secret@s3.example.com": must not contain a user: "#
                    + #"put credentials in "#
                    + #"credentialsFile or the environment"#
            ),
            (
                "s3: {bucket: etcd, endpoint: 'https://s3.example.com:0'}",
                #"49: spec.backup.store.s3.endpoint: "https://s3.example.com:0": must have a host, and optionally a "#
                    + "port from 1 to 65535"
            ),
            (
                "s3: {bucket: etcd, endpoint: 'https://etcd.s3.example.com'}",
                #"49: spec.backup.store.s3.endpoint: "https://etcd.s3.example.com": must not start with the "#
                    + #"bucket's name: "#
                    + #"write https://s3.example.com, or set addressing: Path if that is the host's own name"#
            ),
            (
                "directory: {path: x}, s3: {bucket: etcd}",
                #"46: spec.backup.store.s3: a cluster has one backup store: remove directory or s3"#
            ),
        ] as [(String, String)])
    func refusals(store: String, expected: String) {
        let reading = Manifest.read(manifest("backup: {store: {\(store)}}"))
        #expect(reading.errors.map(\.description) == ["orders.yaml:5:\(expected)"])
    }

    @Test(
        "Any host may stand there, also one that is called like the bucket",
        arguments: [
            "{bucket: etcd}", "{bucket: etcd, prefix: ''}", "{bucket: a.b.c, endpoint: 'http://127.0.0.1:9000'}",
            "{bucket: etcd, endpoint: 'https://[::1]:9000'}", "{bucket: etcd, endpoint: 'https://etcd-1.example.com'}",
            "{bucket: etcd, endpoint: 'https://etcd.example.com', addressing: Path}", "{bucket: etcd, endpoint: 'http://etcd'}",
        ])
    func accepted(store: String) {
        let reading = Manifest.read(manifest("backup: {store: {s3: \(store)}}"))
        #expect(reading.errors == [] && reading.warnings == [] && reading.resources.count == 1)
    }
}
