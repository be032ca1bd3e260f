package import Controller
package import Platform
package import Resources
package import Runtimes
package import StateStore
package import Workers

/// Runs a controller's drills. The command line supplies it, because a drill is also a client of the controller.
package protocol DrillService: Sendable {
    /// Starts the drills that are due or requested, until the task is cancelled. Called while the controller leads.
    func follow(_ objects: ObjectStore) async
    /// The progress and report of a drill that runs inside the controller.
    func output(of drill: ResourceIdentity) -> Node?
}

/// The parts of a controller that its ``DrillService`` uses.
package struct DrillEnvironment: Sendable {
    /// An address of the API that needs no certificate, as `--server` takes it.
    package let server: String
    /// Where relative paths of specs start.
    let baseDirectory: String
    package let runtime: any Runtime
    package let authorities: any CertificateReader
    package let metrics: DrillMetrics
}
