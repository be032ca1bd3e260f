/// A machine that members can be placed on.
public struct Host: Sendable, Hashable, Codable {
    public var name: String
    /// What its owner said of it, such as its zone.
    public var labels: [String: String]
    /// Whether it answers.
    public var isReady = true
    /// Whether it takes new members.
    public var isSchedulable = true
    /// Whether its members are to go to other machines.
    public var isDraining = false
    /// The members of other clusters that are there.
    public var others = 0
    /// Whether it was deleted. A host that does not respond stays listed after its deletion.
    package var isDeleted = false
    /// Whether it has ever responded to this controller. Until then, the members that it had when it joined are unknown.
    package var hasResponded = true

    private enum CodingKeys: String, CodingKey {
        case name, labels, isReady, isSchedulable, isDraining, others
    }

    public init(name: String, labels: [String: String] = [:]) {
        self.name = name
        self.labels = labels
    }
}
