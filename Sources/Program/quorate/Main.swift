internal import Commands

#if QUORATE_PLANTED_BUGS
    internal import EtcdWire
    internal import Platform
#endif

@main
enum Main {
    static func main() async {
        #if QUORATE_PLANTED_BUGS
            if let name = ProcessEnvironment.variable("PLANTED_BUG"), !name.isEmpty {
                let (memberBug, backupBug) = (PlantedBug(rawValue: name), PlantedBackupBug(rawValue: name))
                precondition(memberBug != nil || backupBug != nil, "PLANTED_BUG names no planted bug: \(name)")
                memberBug?.plant()
                backupBug?.plant()
            }
        #endif
        await Entry.main()
    }
}
