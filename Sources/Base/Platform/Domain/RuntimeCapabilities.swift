/// How runtimes differ. Rules ask for these, not for the kind of runtime.
package struct RuntimeCapabilities: Sendable, Hashable {
    /// Each new member gets a name that was never used, since a PVC or DNS record of a former member may remain.
    package var needsFreshNames = false
    /// The platform restarts or moves a member together with its volume, and can stop it on an unreachable node.
    package var reschedulesMembers = false
    /// The platform chooses the node of each member, so several may share one.
    package var choosesNodes = false
    /// Provisioning returns before the member exists, and a new member's address takes some seconds to resolve.
    package var provisionsAsynchronously = false
    /// Data is on PVCs, which have a storage class.
    package var usesVolumeClaims = false
    /// CAs are in Secrets and the state is in Kubernetes, so there is no `quorate run --recover`.
    package var usesSecrets = false
    /// Members are deleted with their cluster's object or namespace, whatever the controller does.
    package var collectsGarbage = false
    /// Members can be started by something other than the controller, as after `release` or before an adoption in place.
    package var allowsUnmanagedMembers = true
    /// What messages call the thing that a member runs in.
    package var hostNoun = "machine"
}

extension RuntimeKind {
    package var capabilities: RuntimeCapabilities {
        switch self {
        case .processes, .hosts: RuntimeCapabilities()
        case .pods:
            RuntimeCapabilities(
                needsFreshNames: true, reschedulesMembers: true, choosesNodes: true, provisionsAsynchronously: true,
                usesVolumeClaims: true, usesSecrets: true, collectsGarbage: true, allowsUnmanagedMembers: false, hostNoun: "pod"
            )
        }
    }
}
