internal import Glibc
package import Platform
internal import Runtimes

/// Copies a program with its dynamic loader and libraries into one directory, where it runs in a container that has no libc.
///
/// The copy names the copied loader as its ELF interpreter, and finds the libraries through the `$ORIGIN` that SwiftPM puts in
/// its run path. Running it through the loader instead would break `/proc/self/exe`, and `LD_LIBRARY_PATH` would reach etcd too.
package struct AgentInstaller {
    /// Where members' pods have the copy. The loader's path in it must be no longer than the system's, which it overwrites.
    package static let podDirectory = "/quorate-agent"
    private static let chunkSize = 1 << 20

    var program = "/proc/self/exe"
    var libraries = Self.loadedLibraries()
    private let disk: RealDisk

    package init(disk: RealDisk) { self.disk = disk }

    /// Replaces any earlier copy: an init container can run more than once.
    /// - Parameter directory: Absolute. The copy runs only at this path.
    package func install(in directory: String) throws {
        let source = try self.disk.open(self.program, .read)
        defer { try? source.close() }
        let header = try source.read(at: 0, count: 4096)
        guard let field = Self.interpreterField(in: header) else {
            throw RuntimeError(.refused, "\(self.program) is not a dynamically linked 64-bit program")
        }
        let loader = "\(directory)/ld.so"
        let padding = field.count - loader.utf8.count
        guard padding > 0 else {
            throw RuntimeError(.refused, "the path \(directory) is too long: use one such as \(Self.podDirectory)")
        }
        let systemLoader = String(decoding: header[field].prefix { $0 != 0 }, as: UTF8.self)
        try self.disk.makeDirectory(directory)
        try self.copy(systemLoader, to: loader)
        for library in self.libraries where library != systemLoader {
            try self.copy(library, to: "\(directory)/\(library.split(separator: "/").last ?? "")")
        }
        var patched = header
        patched.replaceSubrange(field, with: Array(loader.utf8) + [UInt8](repeating: 0, count: padding))
        try self.copy(self.program, to: "\(directory)/quorate", header: patched)
    }

    /// The bytes of the `PT_INTERP` segment in the start of a little-endian ELF64 file; nil if it is not within `header`.
    static func interpreterField(in header: [UInt8]) -> Range<Int>? {
        // Capped, so that no sum overflows.
        func number(at offset: Int, size: Int) -> Int {
            Int(min(header.dropFirst(offset).prefix(size).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }, 1 << 32))
        }
        guard header.starts(with: [0x7F, 0x45, 0x4C, 0x46, 2, 1]) else { return nil }
        let (table, entrySize, count) = (number(at: 32, size: 8), number(at: 54, size: 2), number(at: 56, size: 2))
        let entries = (0..<count).map { table + $0 * entrySize }
        guard let entry = entries.first(where: { number(at: $0, size: 4) == PT_INTERP }) else { return nil }
        let start = number(at: entry + 8, size: 8)
        let end = start + number(at: entry + 32, size: 8)
        return start < end && end <= header.count ? start..<end : nil
    }

    /// The paths under which the loader found this process's libraries. `/proc/self/maps` would have symbolic links resolved.
    private static func loadedLibraries() -> [String] {
        var paths: [String] = []
        // In glibc, the program's handle is the head of the loader's list.
        var next = unsafe dlopen(nil, RTLD_LAZY)?.assumingMemoryBound(to: link_map.self)
        while let entry = unsafe next?.pointee {
            paths.append(unsafe String(cString: entry.l_name))
            unsafe next = entry.l_next
        }
        return paths.filter { $0.hasPrefix("/") }
    }

    /// - Parameter header: Replaces the first bytes of the copy.
    private func copy(_ path: String, to target: String, header: [UInt8] = []) throws {
        let source = try self.disk.open(path, .read)
        defer { try? source.close() }
        if try self.disk.stat(target) != nil { try self.disk.remove(target) }
        let copy = try self.disk.open(target, .create)
        defer { try? copy.close() }
        for offset in stride(from: 0, to: try source.size(), by: Self.chunkSize) {
            try copy.write(try source.read(at: offset, count: Self.chunkSize), at: offset)
        }
        try copy.write(header, at: 0)
        guard unsafe chmod(target, 0o755) == 0 else {
            throw RuntimeError(.other, "\(target) cannot be made executable: \(unsafe String(cString: strerror(errno)))")
        }
    }
}
