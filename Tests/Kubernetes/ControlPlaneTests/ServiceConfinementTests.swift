internal import Backups
@testable internal import ControlPlane
internal import Testing

@Suite("The sandbox of the service")
struct ServiceConfinementTests {
    @Test("Secrets are hidden, and what the specs name is not")
    func paths() {
        let (token, store) = ("/var/lib/rancher/k3s/server/token", "/var/lib/backups")
        let confinement = ServiceConfinement(needs: [.init(token, .file), .init(store, .writableDirectory)])
        for path in ["/root/.ssh/id", "/home/sre/a", "/etc/shadow", "/var/lib/etcd", "/var/lib/rancher/k3s/server/db/a"] {
            #expect(confinement.paths.hides(path), "\(path)")
        }
        for path in [token, "\(store)/a", "/mnt/copy", "/etc/kubernetes/enc/a", "/var/lib/quorate/a", "/rootfs"] {
            #expect(!confinement.paths.hides(path), "\(path)")
        }
        // A mount of the file itself would keep showing it after it is replaced.
        #expect(confinement.unit.contains("BindReadOnlyPaths=\"-/var/lib/rancher/k3s/server\"\n"))
        #expect(confinement.unit.contains("BindPaths=\"-\(store)\"\n") && confinement.warnings.isEmpty)
    }

    @Test("The service's own directories expose nothing before they exist", arguments: ["/var/lib/quorate", "/run/quorate"])
    func freshHost(directory: String) {
        let confinement = ServiceConfinement(needs: [.init(directory, .file)])
        #expect(confinement.unit == ServiceConfinement(needs: []).unit && confinement.warnings.isEmpty)
    }

    @Test("A file in a home directory does not expose the SSH keys", arguments: ["/root", "/home/sre"])
    func home(directory: String) {
        let paths = ServiceConfinement(needs: [.init("\(directory)/kubeadm.yaml", .file)]).paths
        #expect(!paths.hides("\(directory)/kubeadm.yaml") && paths.hides("\(directory)/.ssh/id"))
    }

    @Test("A hidden host file is reported with the remedy, and is not stored as empty")
    func hiddenHostFile() throws {
        let host = ModelHost()
        try host.put("", at: "/etc/shadow")
        let (files, problems) = HostFiles.read(["/etc"], host: "", on: host.disk, hidden: ServiceConfinement(needs: []).paths)
        #expect(files.contents.isEmpty && problems.first?.contains("quorate protect --approve") == true)
    }

    @Test("The paths of an edited unit are kept, and those of the drop-in itself are not taken for such")
    func editedUnit() {
        let unit = "ExecStart=quorate run /etc/quorate \\\n  --data-dir=/var/lib/q\nEnvironment=HTTPS_PROXY=http://proxy:80\n"
        #expect(ServiceConfinement.paths(inUnit: unit + ServiceConfinement(needs: []).unit) == ["/etc/quorate", "/var/lib/q"])
    }
}
