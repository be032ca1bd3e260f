import TestSupport
import Testing

@testable import Runtimes

@Suite("The JSON of Runtimes")
struct RuntimesGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let restoredData = #""{\"revision\":1,\"startRevision\":2,\"sources\":[\"a\"]}""#
        let machinesRecord = try golden(
            MachinesRecord.self, #"{"writtenAt": 1, "authority": "a", "hosts": ["a"], "places": ["a"]}"#)
        let controllerIdentity = try golden(ControllerIdentity.self, #"{"bootID": "a", "pid": 1, "startTicks": 1}"#)
        let clusterRecord = try golden(
            ClusterRecord.self,
            """
            {"cluster": "a", "uid": "a", "term": 1, "object": "a", "authorities": "a", "machines": \(machinesRecord),
            "controller": \(controllerIdentity)}
            """)
        try golden(KeptRecord.self, #"{"record": \#(clusterRecord), "path": "a", "members": {"a": true}}"#)
        let foundPod = try golden(
            FoundPod.self,
            """
            {"controller": "a", "mayBeDeleted": true, "managesMembership": true, "hasOtherSources": true,
            "tokenSecretName": "a", "tokenSecretKey": "a", "image": "a", "nodeName": "a", "runAsUser": 1}
            """)
        try golden(
            FoundProcess.self,
            """
            {"pid": 1, "program": "a", "version": "a", "name": "a", "dataDirectory": "a", "clientURLs": ["a"],
            "peerURLs": ["a"], "arguments": ["a"], "environment": {"a": "a"}, "settings": {"a": "a"}, "clusterID": "a",
            "unit": "a", "obstacle": "a", "clients": ["a"], "hasUnreadSettings": true, "uid": 1, "successorUID": 1,
            "pod": \(foundPod), "host": "a"}
            """)
        try golden(
            Host.self,
            #"{"name": "a", "labels": {"a": "a"}, "isReady": true, "isSchedulable": true, "isDraining": true, "others": 1}"#)
        let installedProgram = try golden(InstalledProgram.self, #"{"version": "a", "isRunning": true}"#)
        let directoryOwner = try golden(DirectoryOwner.self, #"{"uid": "a", "cluster": "a"}"#)
        let dataOrigin = try golden(DataOrigin.self, #"{"source": "a", "token": "a"}"#)
        let memberSecurity = try golden(
            MemberSecurity.self,
            """
            {"clients": "clearText", "servesPeers": true, "clientFiles": {"issued": {"trust": "a"}},
            "peerFiles": {"issued": {"trust": "a"}}, "takesAnyPeerName": true,
            "otherPeerFiles": [{"issued": {"trust": "a"}}]}
            """)
        let memberCertificatesMark = try golden(
            MemberCertificates.Mark.self, #"{"authority": "a", "trust": "a", "endsAt": 1, "extraNames": ["a"]}"#)
        let engineChoice = try golden(EngineChoice.self, #"{"type": "Native", "version": "a", "binaryDirectory": "a"}"#)
        let podConfiguration = try golden(
            PodConfiguration.self,
            """
            {"image": "a", "imageEngine": \(engineChoice), "agentImagePullPolicy": "a", "storageSize": 1, "storageClass": "a",
            "resources": "a", "affinity": "a", "topologySpreadConstraints": "a", "tolerations": "a", "nodeSelector": "a",
            "imagePullSecrets": "a", "securityContext": "a", "priorityClassName": "a", "serviceAccountName": "a",
            "certificateSecrets": ["a"], "labels": {"a": "a"}, "annotations": {"a": "a"}, "clientServiceType": "a",
            "clientServiceAnnotations": {"a": "a"}, "clientServiceNodePort": 1, "clientServiceSourceRanges": ["a"],
            "podTemplate": "a", "additionalLabels": {"a": "a"}, "additionalAnnotations": {"a": "a"}}
            """)
        let runtimeConfiguration = try golden(
            RuntimeConfiguration.self,
            """
            {"name": "a", "namespace": "a", "uid": "a", "clusterID": "a", "token": "a", "term": 1, "wantsClients": true,
            "adoptedPeerURLs": ["a"], "restoreLabel": "a", "completedRestores": ["a"], "dataDirectory": "a", "host": "a",
            "usesHosts": true, "admitsOwnNamespace": true, "pods": \(podConfiguration), "ports": {"client": 1, "peer": 1},
            "engine": \(engineChoice)}
            """)
        let initialMember = try golden(InitialMember.self, #"{"name": "a", "peerURL": "a"}"#)
        let memberTuning = try golden(
            MemberTuning.self,
            """
            {"quota": 1, "heartbeatInterval": [0, 1000000000000000000], "electionTimeout": [0, 1000000000000000000],
            "snapshotCount": 1, "flags": ["a"]}
            """)
        let startOptions = try golden(
            StartOptions.self,
            """
            {"clusterState": "new", "initialCluster": [\(initialMember)], "token": "a", "tuning": \(memberTuning),
            "security": \(memberSecurity)}
            """)
        let memberRecordStart = try golden(
            MemberRecord.Start.self, #"{"cluster": \#(runtimeConfiguration), "options": \#(startOptions)}"#)
        let takenMember = try golden(
            TakenMember.self,
            """
            {"dataDirectory": "a", "name": "a", "listenClientURLs": ["a"], "clientURLs": ["a"], "listenPeerURLs": ["a"],
            "peerURLs": ["a"], "security": \(memberSecurity), "tuning": \(memberTuning), "settings": {"a": "a"}, "level": "a",
            "program": "a"}
            """)
        let unixUser = try golden(UnixUser.self, #"{"uid": 1, "gid": 1, "groups": [1]}"#)
        try golden(
            MemberRecord.self,
            """
            {"name": "a", "host": "a", "clientPort": 1, "peerPort": 1, "created": "a", "owner": \(directoryOwner),
            "engineVersion": "a", "ran": true, "stopped": true, "origin": \(dataOrigin), "originReport": \(restoredData),
            "completedRestores": ["a"], "security": \(memberSecurity), "certificates": \(memberCertificatesMark),
            "lastStart": \(memberRecordStart), "taken": \(takenMember), "user": \(unixUser), "program": "a"}
            """)
        try golden(MemberLog.Line.self, #"{"level": "a", "ts": "a", "caller": "a", "msg": "a", "error": "a", "command": "a"}"#)
        try golden([MemberSecurity.Clients].self, #"["clearText", "either", "tls"]"#)
        try golden(
            [MemberSecurity.Files].self,
            #"[{"issued": {"trust": "a"}}, {"given": {"certificate": "a", "key": "a", "authorities": "a"}}]"#)
        try golden(
            MemberCertificates.self, #"{"server": "a", "peer": "a", "authorities": "a", "mark": \#(memberCertificatesMark)}"#)
        let memberSpace = try golden(MemberSpace.self, #"{"logBytes": 1, "freeBytes": 1, "totalBytes": 1}"#)
        let removedData = try golden(
            RemovedData.self, #"{"path": "a", "member": "a", "label": "a", "movedAt": {"nanoseconds": 1}, "bytes": 1}"#)
        try golden(RemovedListing.self, #"{"data": [\#(removedData)], "liveBytes": 1, "silent": ["a"]}"#)
        let memberLocation = try golden(
            MemberLocation.self, #"{"name": "a", "clientURL": "a", "peerURL": "a", "dataDirectory": "a", "host": "a"}"#)
        let memberEnding = try golden(MemberEnding.self, #"{"how": "a", "ranFor": [0, 1000000000000000000]}"#)
        try golden(
            MemberProcess.self,
            """
            {"place": \(memberLocation), "pid": 1, "startedAt": {"nanoseconds": 1}, "data": "empty", "lastWords": "a",
            "ending": \(memberEnding), "tuning": \(memberTuning), "engine": "Native", "lastTuning": \(memberTuning),
            "lastEngine": \(engineChoice), "installed": \(installedProgram), "origin": \(restoredData),
            "security": \(memberSecurity), "certificates": \(memberCertificatesMark), "isUnseen": true, "isTakenOver": true,
            "isPodOutdated": true, "isOrphaned": true,
            "combinesPeerCAs": true, "clients": ["a"], "space": \(memberSpace), "completedRestores": ["a"]}
            """)
        try golden([DataState].self, #"["empty", "present", "lost"]"#)
        try golden([StartOptions.ClusterState].self, #"["new", "existing"]"#)
        try golden(RuntimeError.self, #"{"code": "engineMissing", "message": "a"}"#)
        try golden(
            [RuntimeError.Code].self,
            #"["engineMissing", "noPort", "startFailed", "refused", "disk", "badSnapshot", "unreachable", "early", "other"]"#)
    }
}
