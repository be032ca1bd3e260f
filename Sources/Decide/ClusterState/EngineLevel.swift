package import Platform
package import Runtimes

extension EtcdLevel {
    /// The first release that stops at what members up to 3.5 wrote into the log of themselves and of the cluster's version.
    package static let withoutOlderStore = EtcdLevel(3, 7)
}

extension EngineChoice {
    package var level: EtcdLevel { EtcdLevel(self.version) ?? EtcdLevel(3, 5) }
}
