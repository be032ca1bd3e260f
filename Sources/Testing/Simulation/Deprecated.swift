public import ClusterOperator

// Former names, for packages that use the library products.

@available(*, deprecated, renamed: "SimulatedExecutor") public typealias SimulatedHands = SimulatedExecutor

extension Runner {
    @available(*, deprecated, renamed: "init(plan:machine:executor:)")
    public init(plan: FaultPlan = FaultPlan(), machine: MachineOptions = MachineOptions(), hands: (any ActionExecutor)?) async {
        await self.init(plan: plan, machine: machine, executor: hands)
    }
}
