internal import Platform
internal import Testing

@Suite("The settings of a running etcd")
struct EtcdSettingsTests {
    private func read(_ arguments: [String], _ environment: [String: String] = [:], file: String = "") -> EtcdSettings {
        EtcdSettings(arguments: arguments, environment: environment) { _ in Array(file.utf8) }
    }

    @Test("Empty values and unrelated variables are omitted; flags that a native member refuses or lacks are kept")
    func flags() {
        let settings = self.read(
            ["--name", "a", "--wal-dir=", "-enable-v2", "--quota-backend-bytes", "-1", "--future", "7"],
            ["ETCD_DATA_DIR": "/d", "ETCD_CORS": "", "ETCD_AUTO_TLS": "1", "ETCD_OPTS": "x"])
        #expect(
            settings.values == [
                "name": "a", "enable-v2": "true", "quota-backend-bytes": "-1", "future": "7", "data-dir": "/d",
                "auto-tls": "true",
            ])
    }

    @Test("A configuration file replaces flags and variables, and yields only what etcd accepts as flags")
    func file() {
        let file = """
            name: 'a'   # a comment
            wal-dir:
            log-outputs:
              - stderr
              - /var/log/etcd
            peer-transport-security: {cert-file: /p.pem, client-cert-auth: yes, allowed-cn: [peers]}
            socket-options: {reuse-port: true}
            backend-batch-interval: 1000
            owner: platform
            """
        let settings = self.read(["--config-file=/e.yml", "--future"], ["ETCD_DATA_DIR": "/d"], file: file)
        #expect(
            settings.values == [
                "name": "a", "log-outputs": "stderr,/var/log/etcd", "peer-cert-file": "/p.pem", "peer-client-cert-auth": "true",
                "peer-cert-allowed-cn": "peers", "backend-batch-interval": "1000ns",
            ])
        #expect(settings.unreadFile == nil)
    }

    @Test("A file without settings is reported", arguments: ["", "- a", "name: [a"])
    func unread(file: String) {
        #expect(self.read([], ["ETCD_CONFIG_FILE": "/e.yml"], file: file).unreadFile == "/e.yml")
    }
}
