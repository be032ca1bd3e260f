import TestSupport
import Testing

@testable import ObjectRecovery

@Suite("The JSON of ObjectRecovery")
struct ObjectRecoveryGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        let changeReportGroup = try golden(
            ChangeReport.Group.self, #"{"namespace": "a", "resource": "a", "created": 1, "changed": 1, "deleted": 1}"#)
        let reportedObject = try golden(ReportedObject.self, #"{"resource": "a", "namespace": "a", "name": "a"}"#)
        let changeReportItem = try golden(
            ChangeReport.Item.self, #"{"object": \#(reportedObject), "change": "existed", "revision": 1, "time": "a"}"#)
        let reportedPeriod = try golden(
            ReportedPeriod.self, #"{"firstRevision": 1, "lastRevision": 1, "firstTime": "a", "lastTime": "a"}"#)
        let changeReportBurst = try golden(
            ChangeReport.Burst.self,
            #"{"period": \#(reportedPeriod), "deleted": 1, "resources": ["a"], "namespaces": ["a"], "excluded": ["a"]}"#)
        let changeReport = try golden(
            ChangeReport.self,
            """
            {"groups": [\(changeReportGroup)], "totalGroups": 1, "objects": [\(changeReportItem)], "totalObjects": 1,
            "bursts": [\(changeReportBurst)], "routineResources": ["a"], "period": \(reportedPeriod),
            "missingRevisions": [\(reportedPeriod)]}
            """)
        let versionReportItem = try golden(
            VersionReport.Item.self,
            #"{"change": "existed", "revision": 1, "time": "a", "manager": "a", "differences": ["a"]}"#)
        let versionReport = try golden(
            VersionReport.self, #"{"object": \#(reportedObject), "versions": [\#(versionReportItem)], "totalVersions": 1}"#)
        let usageReportRow = try golden(
            UsageReport.Row.self, #"{"name": "a", "objects": 1, "bytes": 1, "writes": 1, "writtenBytes": 1}"#)
        let usageReportItem = try golden(
            UsageReport.Item.self,
            #"{"object": \#(reportedObject), "writes": 1, "writtenBytes": 1, "isExact": true, "managers": ["a"]}"#)
        let usageReport = try golden(
            UsageReport.self,
            """
            {"revision": 1, "writesSinceRevision": 1, "total": \(usageReportRow), "resources": [\(usageReportRow)],
            "namespaces": [\(usageReportRow)], "mostWritten": [\(usageReportItem)]}
            """)
        let listReportItem = try golden(ListReport.Item.self, #"{"object": \#(reportedObject), "revision": 1, "bytes": 1}"#)
        let listReport = try golden(ListReport.self, #"{"revision": 1, "objects": [\#(listReportItem)], "totalObjects": 1}"#)
        let recordReportItem = try golden(
            RecordReport.Item.self,
            #"{"id": "a", "time": "a", "verb": "a", "isFinished": true, "objects": [\#(reportedObject)], "totalObjects": 1}"#)
        let recordReport = try golden(RecordReport.self, #"{"records": [\#(recordReportItem)]}"#)
        let objectPlanField = try golden(ObjectPlan.Field.self, #"{"path": "a", "managers": ["a"], "reason": "a"}"#)
        let objectPlanItem = try golden(
            ObjectPlan.Item.self,
            """
            {"object": \(reportedObject), "action": "restore", "reason": "a", "differences": ["a"],
            "undone": [\(objectPlanField)], "conflicts": [\(objectPlanField)], "leftAlone": [\(objectPlanField)],
            "command": "a"}
            """)
        let objectPlan = try golden(
            ObjectPlan.self,
            """
            {"id": "a", "object": \(reportedObject), "moreObjects": [\(reportedObject)], "period": \(reportedPeriod),
            "revision": 1, "deletionTime": "a", "objects": [\(objectPlanItem)], "differences": ["a"], "warnings": ["a"]}
            """)
        let objectResult = try golden(
            ObjectResult.self,
            """
            {"present": 1, "repaired": 1, "replaced": 1, "reverted": 1, "stillMissing": 1, "removed": 1, "record": "a",
            "lost": [\(objectPlanItem)]}
            """)
        try golden(
            [ObjectEvent].self,
            """
            [{"progress": {"phase": "a", "done": 1, "total": 1}}, {"note": {"text": "a"}},
            {"changes": {"report": \(changeReport)}}, {"history": {"report": \(versionReport)}}, {"object": {"json": "a"}},
            {"usage": {"report": \(usageReport)}}, {"list": {"report": \(listReport)}}, {"reindexed": {"count": 1}},
            {"records": {"report": \(recordReport)}}, {"plan": {"report": \(objectPlan)}},
            {"result": {"report": \(objectResult)}}, {"failure": {"message": "a", "isRefusal": true}}]
            """)
        try golden([ObjectChangeKind].self, #"["existed", "created", "changed", "terminating", "deleted", "recreated"]"#)
        try golden(
            [ObjectPlan.Action].self, #"["restore", "cancelDeletion", "revert", "remove", "unchanged", "skip", "blocked"]"#)
        let objectRequestName = try golden(ObjectRequest.Name.self, #"{"resource": "a", "name": "a"}"#)
        try golden(
            ObjectRequest.self,
            """
            {"verb": "changes", "etcdPrefix": "a", "resource": "a", "namespace": "a", "name": "a",
            "moreObjects": [\(objectRequestName)], "selector": "a", "release": "a", "excluded": ["a"], "revision": 1,
            "time": {"nanoseconds": 1}, "isBeforeDelete": true, "since": {"nanoseconds": 1}, "until": {"nanoseconds": 1},
            "firstRevision": 1, "lastRevision": 1, "limit": 1, "isDeletedOnly": true, "isForApply": true,
            "showsManagedFields": true, "showsSecrets": true, "includesEncrypted": true, "allowsUnusedKey": true,
            "skippedChecks": ["a"], "removesCreated": true, "record": "a", "showsPatches": true, "isApproved": true,
            "plan": "a", "settleSeconds": 1}
            """)
        try golden(
            [ObjectRequest.Verb].self,
            #"["changes", "history", "get", "list", "export", "usage", "undelete", "revert", "undo", "reindex", "records"]"#)
        try golden(RecoveryRecord.Header.self, #"{"verb": "a", "time": "a", "etcdPrefix": "a", "startRevision": 1}"#)
        try golden(RecoveryRecord.Write.self, #"{"key": "a", "expectedRevision": 1, "digest": "a"}"#)
        try golden(RecoveryRecord.Footer.self, #"{"endRevision": 1}"#)
    }
}
