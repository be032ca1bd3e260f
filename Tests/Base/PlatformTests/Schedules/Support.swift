import Platform

/// This host's TZif file for a time zone.
func zoneFile(_ name: String) throws -> [UInt8] {
    let file = try RealDisk().open("/usr/share/zoneinfo/\(name)", .read)
    defer { try? file.close() }
    return try file.read(at: 0, count: Int(file.size()))
}

extension ZoneRules {
    static func named(_ name: String) throws -> ZoneRules { try ZoneRules(tzif: zoneFile(name)) }
}
