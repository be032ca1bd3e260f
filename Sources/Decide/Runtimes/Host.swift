/// A machine that members can be placed on.
package struct Host: Sendable, Hashable, Codable {
    package var name: String
    /// What its owner said of it, such as its zone.
    package var labels: [String: String]
    /// Whether it answers.
    package var isReady = true
    /// Whether it takes new members.
    package var isSchedulable = true
    /// Whether its members are to go to other machines.
    package var isDraining = false
    /// The members of other clusters that are there.
    package var others = 0
    /// Whether it was deleted. A host that does not respond stays listed after its deletion.
    package var isDeleted = false
    /// Whether it has ever responded to this controller. Until then, the members that it had when it joined are unknown.
    package var hasResponded = true

    private enum CodingKeys: String, CodingKey {
        case name, labels, isReady, isSchedulable, isDraining, others
    }

    package init(name: String, labels: [String: String] = [:]) {
        self.name = name
        self.labels = labels
    }
}
