internal import KubernetesStorage
internal import Testing

struct StorageKeyTests {
    @Test(arguments: [
        ("/registry/deployments/shop/web", "deployments.apps shop web"), ("/registry/minions/a.b", "nodes  a.b"),
        ("/kubernetes.io/services/specs/shop/web", "services shop web"), ("/openshift.io/routes/shop/a", "routes shop a"),
        ("/registry/example.com/zones/a", "zones.example.com  a"), ("/registry/a.b/pods/shop/a", "pods.a.b shop a"),
        ("/openshift.io/oauth/clients/a", "oauthclients.oauth.openshift.io  a"),
    ])
    func keysRoundTrip(text: String, expected: String) throws {
        let key = try #require(StorageKey(Array(text.utf8)))
        #expect("\(key.resource) \(key.namespace) \(key.name)" == expected)
        #expect(key.bytes == Array(text.utf8))
    }

    @Test(arguments: [
        "", "compact_rev_key", "/other/pods/a/b", "/registry/health", "/registry/ranges/serviceips", "/registry/masterleases/a",
        "/registry/peerserverleases/a", "/registry/pods/a", "/registry/pods/a/", "/registry/minions/a/b", "/registry/a.b/c//d",
    ])
    func otherKeysAreNotObjects(text: String) {
        #expect(StorageKey(Array(text.utf8)) == nil)
    }

    @Test func resourcesHaveKubectlNames() {
        for name in ["deploy", "Deployment", "deployments.apps", "deployment.v1.apps"] {
            #expect(APIResource.builtIn(named: name)?.path == "deployments")
        }
        for name in ["", ".", "zones", "services.serving.knative.dev"] { #expect(APIResource.builtIn(named: name) == nil) }
        #expect(
            APIResource.builtIn(named: "crd") == APIResource(group: "apiextensions.k8s.io", plural: "customresourcedefinitions")
        )
    }
}
