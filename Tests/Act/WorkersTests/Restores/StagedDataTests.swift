import ClusterState
import Platform
import Resources
import Testing

@testable import Workers

@Suite struct StagedDataTests {
    @Test("The directory of a build is not removed while the build may still write to it")
    func runningBuild() throws {
        let disk = SimulatedDisk(seed: 1)
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        let configuration = ClusterPaths(cluster).cluster
        let (cancelled, next) = (StagedData(configuration, disk: disk), StagedData(configuration, disk: disk))
        cancelled.beginWork()
        try disk.makeDirectory(cancelled.workDirectory)
        try next.removeAll()
        #expect(try disk.stat(cancelled.workDirectory) != nil)
        #expect(try next.names().isEmpty)
        cancelled.endWork()
        try next.removeAbandonedWork()
        #expect(try disk.stat(cancelled.workDirectory) == nil)
    }
}
