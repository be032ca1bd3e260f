/// Objects, and which of them Kubernetes deletes along with which. Objects are identified by their position.
package struct ObjectGraph: Sendable {
    private struct Name: Hashable {
        var namespace: String
        var name: String
    }

    package let objects: [ObjectSummary]
    /// For each object, those of its owners that the graph has.
    private(set) var owners: [[Int]] = []
    /// For each object, its namespace and its CRD, if the graph has them.
    private(set) var containers: [[Int]] = []
    private var children: [[Int]]

    package init(_ objects: [ObjectSummary]) {
        self.objects = objects
        self.children = Array(repeating: [], count: objects.count)
        var byUID: [String: Int] = [:]
        var unreadable: [Name: [Int]] = [:]
        var namespaces: [String: Int] = [:]
        var definitions: [String: Int] = [:]
        for (index, object) in objects.enumerated() {
            let key = object.key
            if let metadata = object.metadata {
                byUID[metadata.uid] = index
            } else {
                unreadable[Name(namespace: key.namespace, name: key.name), default: []].append(index)
            }
            if key.resource == .namespaces { namespaces[key.name] = index }
            if key.resource == .definitions { definitions[key.name] = index }
        }
        for (index, object) in objects.enumerated() {
            // The UID of an encrypted owner is hidden, so its name and kind must do.
            let owners = object.owners.compactMap { owner in
                byUID[owner.uid]
                    ?? [object.key.namespace, ""].flatMap { unreadable[Name(namespace: $0, name: owner.name)] ?? [] }
                    .first { objects[$0].key.resource.kind == APIResource.builtIn(named: owner.kind)?.kind }
            }
            let containers = [namespaces[object.key.namespace], object.key.definitionName.flatMap { definitions[$0] }]
            self.owners.append(owners)
            self.containers.append(containers.compactMap(\.self))
            for parent in Set(owners + self.containers[index]).sorted() { self.children[parent].append(index) }
        }
    }

    /// The objects that deleting these can delete, themselves included.
    func cascade(from roots: [Int]) -> Set<Int> {
        var found = Set(roots)
        var pending = roots
        while let index = pending.popLast() { pending += self.children[index].filter { found.insert($0).inserted } }
        // kube-apiserver deletes the Endpoints of a Service without an owner reference.
        let name = { (index: Int) in Name(namespace: self.objects[index].key.namespace, name: self.objects[index].key.name) }
        let services = Set(found.filter { self.objects[$0].key.resource == .services }.map(name))
        return found.union(
            self.objects.indices.filter { self.objects[$0].key.resource == .endpoints && services.contains(name($0)) })
    }

    /// Each PersistentVolume that is bound to a claim of the graph, with that claim.
    var bindings: [(volume: Int, claim: Int)] {
        var claims: [StorageKey: Int] = [:]
        for (index, object) in self.objects.enumerated() where object.key.resource == .claims { claims[object.key] = index }
        return self.objects.enumerated().compactMap { index, object in
            guard let claim = object.boundClaim.flatMap({ claims[$0] }), object.isBound(to: self.objects[claim]) else {
                return nil
            }
            return (index, claim)
        }
    }

    /// Orders objects so that each follows its owners, its namespace and its CRD.
    /// - Returns: Families: an object with its dependents. Controllers cannot interfere with one that is written in a single
    ///   transaction. Otherwise a Deployment gets a new ReplicaSet before the old one is back.
    package func families(of selected: Set<Int>) -> [[Int]] {
        let priorities = self.objects.map(Self.priority)
        var waitsFor: [Int: Int] = [:]
        var ready = [ArraySlice<Int>](repeating: [], count: (priorities.max() ?? 0) + 1)
        var remaining = selected.sorted()[...]
        for index in remaining {
            waitsFor[index] = Set(self.owners[index] + self.containers[index]).count(where: selected.contains)
            if waitsFor[index] == 0 { ready[priorities[index]].append(index) }
        }
        var families: [[Int]] = []
        // If nothing is ready, the rest own each other, and any of them may be first.
        while let head = ready.firstIndex(where: { !$0.isEmpty }).map({ ready[$0].removeFirst() }) ?? remaining.popFirst() {
            var family: [Int] = []
            var stack = [head]
            while let index = stack.popLast() {
                guard waitsFor.removeValue(forKey: index) != nil else { continue }
                family.append(index)
                var dependents: [Int] = []
                for child in self.children[index] {
                    waitsFor[child]? -= 1
                    guard waitsFor[child] == 0 else { continue }
                    if self.owners[child].contains(index) || self.objects[child].isNamespaceDefault {
                        dependents.append(child)
                    } else {
                        ready[priorities[child]].append(child)
                    }
                }
                stack += dependents.sorted { (priorities[$0], $0) > (priorities[$1], $1) }
            }
            if !family.isEmpty { families.append(family) }
        }
        return families
    }

    /// Lower is earlier. What a controller would create comes before the object that makes it do so: a StatefulSet that does
    /// not find its claim creates an empty one. Encrypted values are last, because their owners are hidden.
    private static func priority(_ object: ObjectSummary) -> Int {
        let isReadable = object.metadata != nil
        return switch object.key.resource.kind {
        case "CustomResourceDefinition", "PersistentVolume", "ServiceCIDR": 0
        case "Namespace": 1
        case "PersistentVolumeClaim", "ServiceAccount", "Endpoints": 2
        case "ReplicaSet", "ControllerRevision": object.owners.isEmpty ? 5 : 2
        case "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "APIService": 6
        case nil, "Deployment", "StatefulSet", "DaemonSet", "ReplicationController", "CronJob", "Job", "Pod": isReadable ? 4 : 5
        default: isReadable ? 3 : 6
        }
    }
}
