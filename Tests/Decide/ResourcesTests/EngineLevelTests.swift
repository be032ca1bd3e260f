import Platform
import Testing

@testable import Resources

@Suite("Which releases of etcd follow on which")
struct EngineLevelTests {
    private static func members(_ versions: [String], _ kind: EngineType = .etcd) -> [MemberStatus] {
        versions.enumerated().map { index, version in
            var member = MemberStatus(name: "orders-\(index + 1)")
            (member.version, member.engine) = (version, kind.rawValue)
            return member
        }
    }

    private static func engine(_ kind: EngineType, _ version: String) -> Engine {
        var engine = Engine()
        (engine.type, engine.version) = (kind, version)
        return engine
    }

    @Test func levelsAreReadFromVersions() {
        #expect(EtcdLevel("3.6") == EtcdLevel(3, 6) && EtcdLevel("3.6.14") == EtcdLevel(3, 6))
        #expect(EtcdLevel("3.7.0-rc.1") == EtcdLevel(3, 7) && EtcdLevel("3.10.0").map { $0 > EtcdLevel(3, 9) } == true)
        for text in ["", "3", "x", "3.", ".5", "3.x", "-1.5", "3.99999999999999999999", "3.1000"] {
            #expect(EtcdLevel(text) == nil, "\(text)")
        }
        #expect("\(EtcdLevel(3, 6).next) \(EtcdLevel(3, 6).previous)" == "3.7 3.5")
    }

    @Test(
        "One minor release at a time, up and down",
        arguments: [
            (["3.5.21"], EngineType.native, "3.6"), (["3.6.14"], .native, "3.5"), (["3.5.26"], .etcd, "3.6"),
            (["3.6.11"], .etcd, "3.7"), (["3.7.1"], .etcd, "3.6"), (["3.4.23"], .etcd, "3.5"),
            (["3.5.21", "3.6.14"], .native, "3.5"), (["3.5.21", "3.6.14"], .native, "3.6"), (["", ""], .etcd, "3.7"),
            ([], .etcd, "3.4"), (["", "3.5.1"], .native, "3.6"),
        ] as [([String], EngineType, String)])
    func allowed(_ versions: [String], _ kind: EngineType, _ wanted: String) {
        #expect(Self.engine(kind, wanted).refusal(of: Self.members(versions)) == nil)
    }

    @Test(
        "A leap is refused, and the refusal says which version comes next",
        arguments: [
            (["3.4.23"], "3.6", "orders-1 runs 3.4.23: set 3.5 first, and 3.6 once"),
            (["3.5.30"], "3.7", "orders-1 runs 3.5.30: set 3.6 first, and 3.7 once"),
            (["3.7.1"], "3.5", "orders-1 runs 3.7.1: set 3.6 first, and 3.5 once"),
            (["3.6.14", "3.5.30"], "3.7", "orders-2 runs 3.5.30: set 3.6 first"),
            (["3.5.1"], "3.4", "etcd 3.4 cannot read what 3.5.1 wrote, which orders-1 runs: stay on 3.5"),
            (["3.6.14"], "3.4", "etcd 3.4 cannot read what 3.6.14 wrote, which orders-1 runs: stay on 3.6"),
            (["3.5.26", "3.5.25"], "3.6", "requires 3.5.26 or later, and orders-2 runs 3.5.25"),
            (["3.6.4"], "3.7", "requires 3.6.11 or later, and orders-1 runs 3.6.4"),
        ])
    func refused(_ versions: [String], _ wanted: String, _ words: String) throws {
        let refusal = try #require(Self.engine(.etcd, wanted).refusal(of: Self.members(versions)))
        #expect(refusal.contains(words), "\(refusal)")
    }

    @Test("What native members wrote is as the newest patch writes it")
    func nativePatches() {
        #expect(Self.engine(.etcd, "3.6").refusal(of: Self.members(["3.5.21"], .native)) == nil)
        #expect(Self.engine(.etcd, "3.6").refusal(of: Self.members(["3.5.21"])) != nil)
    }
}
