internal import Resources
internal import Testing

@testable internal import Platform
@testable internal import Services

@Suite("Time zones")
struct ZonesTests {
    @Test("The machine's time zones are the files of its database, and nothing beside it")
    func zones() throws {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/zones/Europe")
        let file = try disk.open("/zones/Europe/Text", .create)
        try file.write(Array("no zone".utf8), at: 0)
        try file.close()
        let zones = Zones(disk: disk, directory: "/zones")
        #expect(zones.knows("UTC") && !zones.knows("Europe/Text") && !zones.knows("Europe") && !zones.knows("Europe/None"))
        #expect(!zones.knows("../zones/Europe/Text"))
        guard let machine = Zones.machine() else { return }
        #expect(machine.knows("Europe/Berlin") && !machine.knows("Europe/Berln"))
    }
}
