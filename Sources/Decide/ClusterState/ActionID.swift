internal import Backups
internal import Platform
package import Resources
internal import Runtimes

/// Identifies an action across turns: its kind and what it acts on, without endpoints, times and wording.
package struct ActionID: Sendable, Hashable {
    /// The raw values are part of event reasons, such as `AddLearnerFailed`.
    package enum Kind: String, Sendable, Hashable, CaseIterable {
        case provision = "Provision"
        case takeOver = "TakeOver"
        case start = "Start"
        case stop = "Stop"
        case restart = "Restart"
        case retire = "Retire"
        case addLearner = "AddLearner"
        case promote = "Promote"
        case removeMember = "RemoveMember"
        case moveLeader = "MoveLeader"
        case compact = "Compact"
        case defragment = "Defragment"
        case disarmNoSpace = "DisarmNoSpace"
        case takeSnapshot = "TakeSnapshot"
        case removeSnapshots = "RemoveSnapshot"
        case clearRemoved = "ClearRemoved"
        case discardStagedData = "DiscardStagedData"
        case proveSnapshot = "ProveSnapshot"
        case resolveTarget = "ResolveTarget"
        case restore = "Restore"
        case makeAuthority = "MakeAuthority"
        case changeAuthority = "ChangeAuthority"
        case removeAuthority = "RemoveAuthority"
        case issueCertificates = "IssueCertificates"
        case updatePeerURL = "UpdatePeerURL"
        case enableAuthentication = "EnableAuthentication"
        case changeRootPassword = "ChangeRootPassword"
        case enableDowngrade = "EnableDowngrade"
        case cancelDowngrade = "CancelDowngrade"
        case deleteData = "DeleteData"
        case forget = "Forget"
    }

    package var kind: Kind
    /// Names of members and snapshots, versions, revisions: whatever distinguishes two actions of this kind.
    package var subjects: [String]

    package init(_ kind: Kind, _ subjects: [String] = []) {
        self.kind = kind
        self.subjects = subjects
    }

    /// The host on which a Provision begins; nil for other actions. If the same Provision fails again, it has failed there:
    /// a member that was provisioned is left out of the next attempt.
    package var firstProvisionedHost: String? { self.kind == .provision ? self.subjects.dropFirst().first : nil }
}

/// What plans, retries, jobs and cluster modes need to know about a kind of action.
package struct ActionTraits {
    /// Selects the backoff. `RetryPolicy` has the numbers, and the reasons for them.
    package enum Retry {
        case essential, request, housekeeping, learner, backup, preview, disruptive, defragmentation
    }

    package var retry: Retry
    package var risk = PlanStep.Risk.none
    var job: JobKind?
    /// Whether its subjects change with each attempt, so that failures are counted by kind.
    var subjectsVary = false
    /// False for a change that withdrawing an adoption would not undo.
    var isAllowedWhileAdopting = true
}

extension ActionID.Kind {
    package var traits: ActionTraits {
        switch self {
        case .provision, .takeOver, .start, .forget: ActionTraits(retry: .essential)
        case .stop: ActionTraits(retry: .essential, risk: .memberRestart)
        case .retire: ActionTraits(retry: .essential, risk: .dataMove)
        case .deleteData: ActionTraits(retry: .essential, risk: .dataLoss)
        case .restore: ActionTraits(retry: .essential, job: .restore, isAllowedWhileAdopting: false)
        case .issueCertificates: ActionTraits(retry: .essential, subjectsVary: true)
        case .promote, .removeMember, .updatePeerURL: ActionTraits(retry: .request)
        case .makeAuthority, .changeAuthority, .removeAuthority: ActionTraits(retry: .request)
        case .enableAuthentication, .changeRootPassword: ActionTraits(retry: .request, isAllowedWhileAdopting: false)
        case .enableDowngrade, .cancelDowngrade: ActionTraits(retry: .request, isAllowedWhileAdopting: false)
        case .compact: ActionTraits(retry: .housekeeping, subjectsVary: true)
        case .removeSnapshots: ActionTraits(retry: .housekeeping, risk: .dataLoss, job: .retention, subjectsVary: true)
        case .clearRemoved: ActionTraits(retry: .housekeeping, risk: .dataLoss, subjectsVary: true)
        case .discardStagedData: ActionTraits(retry: .housekeeping)
        case .addLearner: ActionTraits(retry: .learner)
        case .takeSnapshot: ActionTraits(retry: .backup, job: .snapshot)
        case .proveSnapshot: ActionTraits(retry: .backup, job: .verification)
        case .resolveTarget: ActionTraits(retry: .preview, job: .restore)
        case .restart: ActionTraits(retry: .disruptive, risk: .memberRestart)
        case .moveLeader: ActionTraits(retry: .disruptive, risk: .leaderChange)
        case .disarmNoSpace: ActionTraits(retry: .disruptive)
        case .defragment: ActionTraits(retry: .defragmentation, risk: .memberRestart, job: .defragmentation)
        }
    }
}

extension Action {
    package var traits: ActionTraits { self.id.kind.traits }
    /// The kind of background job that carries the action out; nil for an action that is carried out within a turn.
    package var jobKind: JobKind? { self.traits.job }

    package var id: ActionID {
        switch self {
        case .provision(let members, let hosts, _): ActionID(.provision, members.flatMap { [$0, hosts[$0] ?? ""] })
        case .takeOver(let processes): ActionID(.takeOver, processes.keys.sorted())
        case .start(let members): ActionID(.start, members.map(\.name))
        case .stop(let members, _): ActionID(.stop, members)
        case .restart(let member, _, _): ActionID(.restart, [member.name, member.engine.type.rawValue, member.engine.version])
        case .retire(let member, _): ActionID(.retire, [member])
        case .addLearner(let member, _, _): ActionID(.addLearner, [member])
        case .promote(let member, _, _): ActionID(.promote, [member])
        case .removeMember(let member, _, _): ActionID(.removeMember, [member])
        case .moveLeader(let member, _, _): ActionID(.moveLeader, [member])
        case .compact(let revision, _): ActionID(.compact, [String(revision)])
        case .defragment(let member, _): ActionID(.defragment, [member])
        case .disarmNoSpace: ActionID(.disarmNoSpace)
        case .takeSnapshot(let name, _, _): ActionID(.takeSnapshot, [name])
        case .removeSnapshots(let manifests): ActionID(.removeSnapshots, manifests.map(\.name))
        case .clearRemoved(let data): ActionID(.clearRemoved, data.map(\.path))
        case .discardStagedData: ActionID(.discardStagedData)
        case .proveSnapshot(let manifest, _, _): ActionID(.proveSnapshot, [manifest.name])
        case .resolveTarget(let question): ActionID(.resolveTarget, [question.asker] + question.identity)
        case .restore(let restoration): ActionID(.restore, [restoration.member, restoration.snapshot?.uri ?? ""])
        case .makeAuthority(_, let signs): ActionID(.makeAuthority, [String(signs)])
        case .changeAuthority(let id): ActionID(.changeAuthority, [id])
        case .removeAuthority(let id): ActionID(.removeAuthority, [id])
        case .issueCertificates(let members, _): ActionID(.issueCertificates, members)
        case .updatePeerURL(let member, _, let url, _): ActionID(.updatePeerURL, [member, url])
        case .enableAuthentication: ActionID(.enableAuthentication)
        case .changeRootPassword: ActionID(.changeRootPassword)
        case .enableDowngrade(let level, _): ActionID(.enableDowngrade, ["\(level)"])
        case .cancelDowngrade: ActionID(.cancelDowngrade)
        case .deleteData: ActionID(.deleteData)
        case .forget: ActionID(.forget)
        }
    }

    /// The key under which failures are counted. For some kinds the subjects change with each attempt, and are left out.
    package var retryID: ActionID {
        // Each attempt at a copy has another name. The slash keeps the key apart from the names of snapshots.
        if case .takeSnapshot(_, let labels, _) = self, let copy = labels.destinationCopy {
            return ActionID(.takeSnapshot, ["copy/\(copy)"])
        }
        let id = self.id
        return id.kind.traits.subjectsVary ? ActionID(id.kind) : id
    }
}
