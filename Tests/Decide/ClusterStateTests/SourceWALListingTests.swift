import Backups
import ClusterState
import Platform
import TestSupport
import Testing

struct SourceWALListingTests {
    private static let folder = "archive/cluster/"
    private static let files = [
        "01.wal", "02.wal", "02.wal.json", "03.wal.open/0000000000000000", "03.wal.open/0000000000000001",
        "03.wal.open/0000000000000002",
    ]

    /// What the listing has of a store with these files, when the latest point needs the second segment and those after it.
    private func listed(_ names: [String]) throws -> Set<String> {
        let store = DirectoryFiles(path: "/store", disk: SimulatedDisk(seed: 1))
        for name in names { try store.put(Self.folder + name, [1], if: .always) }
        let listing = SourceWALListing(starts: [Self.folder: Self.folder + "02"])
        return try listing.updated(from: store, at: Timestamp(seconds: 1)).names
    }

    @Test func aNewPieceChangesNothing() throws {
        #expect(try self.listed(Self.files + ["03.wal.open/0000000000000003"]) == self.listed(Self.files))
    }

    @Test func theLossOfAnEarlierSegmentChangesNothing() throws {
        #expect(try self.listed(Array(Self.files.dropFirst())) == self.listed(Self.files))
    }

    @Test(arguments: ["02.wal", "02.wal.json", "03.wal.open/0000000000000000", "03.wal.open/0000000000000001"])
    func theLossOfANeededFileIsNoticed(name: String) throws {
        #expect(try self.listed(Self.files.filter { $0 != name }) != self.listed(Self.files))
    }
}
