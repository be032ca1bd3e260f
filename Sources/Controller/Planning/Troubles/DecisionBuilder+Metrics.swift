internal import ClusterState
internal import Resources
internal import Runtimes

extension DecisionBuilder {
    /// Remembers members' figures for as long as the members have places.
    mutating func followFigures() {
        let observed = self.input.observed
        // What is restored is no growth, nor what its members do one of theirs.
        if self.operation?.type == .restore { self.memory.figures = [:] }
        for (member, figures) in observed.figures { self.memory.figures[member, default: FigureHistory()].add(figures) }
        guard observed.runtimeFailure == nil, !self.memory.figures.isEmpty else { return }
        let members = Set(observed.processes.map(\.place.name))
        self.memory.figures = self.memory.figures.filter { members.contains($0.key) }
    }
}
