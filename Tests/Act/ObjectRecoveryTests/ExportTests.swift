import ObjectRecovery
import Platform
import Recovery
import Testing

@Suite("Exporting objects for kubectl apply")
struct ExportTests {
    private struct UnexpectedEvent: Error {}

    @Test("A new namespace's default ServiceAccount is exported only if needed", arguments: ["plain", "edited", "token"])
    func defaultAccount(kind: String) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/shop")
            try await cluster.put("serviceaccounts/shop/default", kind == "edited" ? "imagePullSecrets: [{name: a}]" : "")
            let annotation = "metadata: {annotations: {kubernetes.io/service-account.name: default}}"
            try await cluster.put("secrets/shop/a", kind == "token" ? annotation : "")
            var request = ObjectRequest(.export)
            request.isForApply = true
            let count = try cluster.read(request).count { if case .object = $0 { true } else { false } }
            #expect(count == (kind == "plain" ? 2 : 3))
        }
    }

    @Test(
        "A Secret whose data would be hidden is refused, and nothing is printed", arguments: [ObjectRequest.Verb.export, .get])
    func hiddenSecret(verb: ObjectRequest.Verb) async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("namespaces/shop")
            try await cluster.put("secrets/shop/password", "data: {password: b2xk}")
            var request = ObjectRequest(verb)
            request.namespace = "shop"
            if verb == .get { (request.resource, request.name) = ("secrets", "password") }
            #expect(try cluster.read(request).last?.isObject == true)
            request.isForApply = true
            let error = #expect(throws: RecoveryError.self) { try cluster.read(request) }
            #expect(error?.code == .refused && error?.what.contains("--show-secrets") == true)
            request.showsSecrets = true
            #expect(try cluster.read(request).last?.isObject == true)
        }
    }

    @Test("An export fails if encrypted objects may have the labels that it selects")
    func unreadableLabels() async throws {
        try await ObjectCluster.run { cluster in
            try await cluster.put("configmaps/shop/web", "metadata: {labels: {app: web}}")
            try await cluster.putEncrypted("secrets/shop/web")
            var request = ObjectRequest(.export)
            request.selector = "app=web"
            request.isForApply = true
            guard case .failure(let message, _)? = try cluster.read(request).last else { throw UnexpectedEvent() }
            #expect(message.contains("labels cannot be read"))
        }
    }

    @Test("Nothing runs again, what no controller brings back is kept, and each object follows what it needs")
    func selectionAndOrder() async throws {
        try await ObjectCluster.run { cluster in
            let objects = [
                "namespaces/shop": "", "serviceaccounts/shop/account": "", "statefulsets/shop/db": "", "jobs/shop/running": "",
                "mutatingwebhookconfigurations/hook": "", "services/specs/default/kubernetes": "spec: {}",
                "jobs/shop/migrate": "status: {conditions: [{type: Complete, status: 'True'}]}",
                "jobs/shop/uninstall": "metadata: {annotations: {helm.sh/hook: pre-delete}}",
                "pods/shop/once": "status: {phase: Succeeded}",
                "secrets/shop/token": "type: kubernetes.io/service-account-token, data: {token: b2xk}",
                "services/specs/shop/manual": "spec: {}", "services/endpoints/shop/manual": "",
                "services/specs/shop/web": "spec: {selector: {app: web}}", "services/endpoints/shop/web": "",
            ]
            for (path, body) in objects { try await cluster.put(path, body) }
            try await cluster.put("persistentvolumeclaims/shop/data", owners: ["statefulsets/shop/db"], "spec: {volumeName: a}")
            try await cluster.put("persistentvolumeclaims/shop/scratch", owners: ["pods/shop/once"], "spec: {volumeName: b}")
            try await cluster.put("secrets/shop/password", owners: ["statefulsets/shop/db"])
            var request = ObjectRequest(.export)
            request.isForApply = true
            request.showsSecrets = true
            var (names, notes) = ([String?](), "")
            for event in try cluster.read(request) {
                if case .note(let text) = event { notes += text }
                guard case .object(let json) = event else { continue }
                names.append(try Node.read(json: Array(json.utf8))["metadata"]?["name"]?.string)
                #expect(!json.contains("b2xk") && !json.contains("ownerReferences"))
            }
            #expect(names == ["shop", "account", "data", "token", "manual", "manual", "web", "running", "db", "hook"])
            for name in ["migrate", "once", "password", "data"] { #expect(notes.contains("/\(name) -n shop")) }
        }
    }
}

extension ObjectEvent {
    fileprivate var isObject: Bool { if case .object = self { true } else { false } }
}
