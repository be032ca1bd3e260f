/// Checks of address ranges, and of the Services that kube-apiserver calls.
extension ObjectCheck {
    /// Clusters before Kubernetes 1.33 have no ServiceCIDRs, and pass.
    static let serviceCIDR = ObjectCheck("service-cidr", for: ["Service"]) { write in
        write.addsContent ? [.list(ObjectListing(.serviceCIDRs, beside: write.object.key))] : []
    } _: { write, cluster in
        let ranges = cluster.all(.serviceCIDRs)
        guard write.addsContent, !ranges.isEmpty, ranges.allSatisfy({ $0.metadata != nil }) else { return nil }
        let usable = ranges.filter { !$0.isTerminating }.flatMap(\.addresses)
        return write.object.addresses.first { !usable.contains(where: $0.overlaps) }.map {
            "its cluster IP \($0.text) is in no ServiceCIDR. Apply the output of `objects get --for-apply`"
        }
    }

    /// The node controller gives the range of a deleted Node to another, and does not notice if two have the same.
    static let podCIDR = ObjectCheck("pod-cidr", for: ["Node"]) { write in
        write.object.addresses.isEmpty ? [] : [.list(ObjectListing(.nodes, beside: write.object.key))]
    } _: { write, cluster in
        for range in write.object.addresses {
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
    static let backend = ObjectCheck(
        "backend", for: ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration", "APIService"]
    ) { write in
        write.object.backends.flatMap { service -> [ObjectLookup] in
            var slices = ObjectListing(.endpointSlices, beside: service)
            slices.namespace = service.namespace
            return [.object(service), .object(service.sibling(.endpoints)), .list(slices)]
        }
    } _: { write, cluster in
        for service in write.object.backends {
            let isDeleted = cluster.objects[service]?.isTerminating != false
            guard isDeleted || !cluster.mayRespond(service) else { continue }
            return
                "its backend \(service.argument) \(isDeleted ? "is deleted" : "has no ready endpoints"), so the API requests "
                + "that depend on it would fail. Repeat the command once the backend is ready"
        }
        return nil
    }
}

extension CurrentObjects {
    /// False if the Service is known to have no ready endpoint. Endpoints that are only being restored do not count.
    fileprivate func mayRespond(_ service: StorageKey) -> Bool {
        if self.objects[service]?.details == .externalNameService { return true }
        let slices = self.all(.endpointSlices).filter { $0.key.namespace == service.namespace }
        let candidates = slices + [self.objects[service.sibling(.endpoints)]].compactMap(\.self)
        return candidates.contains { object in
            guard !self.assumed.contains(object.key) else { return false }
            guard case .endpoints(let name, let isReady, _)? = object.details else { return object.encryptionKey != nil }
            return name == service.name && isReady
        }
    }
}
