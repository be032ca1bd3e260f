// Runs seeds of a simulation with a planted bug, and prints the report of the first that fails. `scripts/checks/planted` builds this.
//
//   PlantedBugs                                    lists the bugs
//   PlantedBugs BUG members|clusters FIRST COUNT

internal import EtcdWire
internal import Simulation

let arguments = Array(CommandLine.arguments.dropFirst())
if arguments.count == 4, let first = UInt64(arguments[2]), let count = UInt64(arguments[3]) {
    PlantedBug(rawValue: arguments[0])?.plant()
    for seed in first..<first + count {
        let failure: String?
        if arguments[1] == "members" {
            let report = MemberSimulation.run(MemberSimulation.Options(seed: seed))
            failure = report.violations.isEmpty ? nil : report.description
        } else {
            let report = await ClusterSimulation.run(MachineOptions(seed: seed))
            failure = report.violations.isEmpty ? nil : report.description
        }
        if let failure {
            print(failure)
            break
        }
    }
} else {
    for bug in PlantedBug.allCases { print(bug.rawValue) }
}
