/// Checks of address ranges, and of the Services that kube-apiserver calls.
extension ObjectCheck {
    /// Clusters before Kubernetes 1.33 have no ServiceCIDRs, and pass.
    static let serviceCIDR = ObjectCheck("service-cidr", for: ["Service"]) { write in
        write.addsContent ? [.list(ObjectListing(.serviceCIDRs, beside: write.object.key))] : []
    } _: { write, cluster in
        let ranges = cluster.all(.serviceCIDRs)
        guard write.addsContent, !ranges.isEmpty, ranges.allSatisfy({ $0.isReadable }) else { return nil }
        let usable = ranges.filter { !$0.isTerminating }.flatMap(\.addresses)
        let added = write.object.addresses.filter { cluster.replaced(by: write)?.addresses.contains($0) != true }
        return added.first { address in !usable.contains { $0.canAllocate(address) } }.map {
            "its cluster IP \($0.text) is in no ServiceCIDR. Apply the output of `objects get --for-apply`"
        }
    }

    /// The node controller gives the range of a deleted Node to another, and does not notice if two have the same.
    static let podCIDR = ObjectCheck("pod-cidr", for: ["Node"]) { write in
        write.object.addresses.isEmpty ? [] : [.list(ObjectListing(.nodes, beside: write.object.key))]
    } _: { write, cluster in
        for range in write.object.addresses where cluster.replaced(by: write)?.addresses.contains(range) != true {
            let others = cluster.all(.nodes).filter {
                $0.key != write.object.key && $0.addresses.contains(where: range.overlaps)
            }
            guard let other = others.map(\.key.argument).min() else { continue }
            return "its pod CIDR \(range.text) overlaps that of \(other). Restart its kubelet, which registers it again"
        }
        return nil
    }

    /// A webhook that fails closed rejects every request that it matches, possibly also those that would start its own pods.
    /// An unavailable APIService fails discovery, which stalls the deletion of namespaces.
    ///
    /// A webhook for custom resources alone needs only its Service. It does not match its own pods, and operators such as
    /// CloudNativePG do not start without it.
    static let backend = ObjectCheck(
        "backend", for: ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "APIService"]
    ) { write in
        write.object.backends.map(\.service).flatMap { service -> [ObjectLookup] in
            var slices = ObjectListing(.endpointSlices, beside: service)
            slices.namespace = service.namespace
            return [.object(service), .object(service.sibling(.endpoints)), .list(slices)]
        }
    } _: { write, cluster in
        for backend in write.object.backends {
            let problem = cluster.serviceProblem(of: backend)
            guard problem != nil || !backend.isForCustomResources && !cluster.mayRespond(backend.service) else { continue }
            let alternative = problem == nil ? ". If it cannot start without this object, add --skip-check backend" : ""
            return "its backend \(backend.service.argument) \(problem ?? "has no ready endpoints"), so the API requests "
                + "that depend on it would fail. Repeat the command once the backend is ready\(alternative)"
        }
        return nil
    }
}

extension CurrentObjects {
    /// Why kube-apiserver cannot resolve a backend, whatever its endpoints are, as a predicate.
    func serviceProblem(of backend: ObjectSummary.Backend) -> String? {
        guard let service = self.objects[backend.service], !service.isTerminating else { return "is deleted" }
        guard case .service(let ports)? = service.details, !ports.contains(backend.port) else { return nil }
        return "has no port \(backend.port)"
    }

    /// False if the Service is known to have no ready endpoint. Endpoints that are only being restored do not count.
    func mayRespond(_ service: StorageKey) -> Bool {
        if self.objects[service]?.details == .externalNameService { return true }
        let slices = self.all(.endpointSlices).filter { $0.key.namespace == service.namespace }
        let candidates = slices + [self.objects[service.sibling(.endpoints)]].compactMap(\.self)
        return candidates.contains { object in
            guard !self.assumed.contains(object.key) else { return false }
            guard case .endpoints(let name, let isReady, _)? = object.details else { return !object.isReadable }
            return name == service.name && isReady
        }
    }
}
