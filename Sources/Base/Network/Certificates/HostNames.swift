internal import Glibc
internal import Platform
internal import SwiftASN1
internal import X509

/// The hosts that a certificate is for.
struct HostNames: Sendable, CustomStringConvertible {
    /// DNS names, some of which may begin with `*.`.
    var names: [String] = []
    var addresses: [IPAddressBytes] = []

    init(_ all: [GeneralName]) {
        for name in all {
            switch name {
            case .dnsName(let name): self.names.append(name)
            case .ipAddress(let address): self.addresses.append(IPAddressBytes(bytes: Array(address.bytes)))
            default: break
            }
        }
    }

    /// `127.0.0.1, localhost`
    var description: String {
        let all = self.addresses.map(\.description) + self.names
        return all.isEmpty ? "no host" : all.joined(separator: ", ")
    }

    /// Whether one of them is at an address, as far as DNS knows. Where there are none, any may be.
    ///
    /// Source: `checkCertSAN` in etcd's `client/pkg/transport/listener_tls.go`.
    func hold(_ address: String) async -> Bool {
        if self.names.isEmpty, self.addresses.isEmpty { return true }
        guard let address = IPAddressBytes(address) else { return false }
        if self.addresses.contains(address) { return true }
        let names = self.names
        guard !names.isEmpty else { return false }
        // Name servers may take seconds.
        return await withCheckedContinuation { response in
            startThread(named: "find-peer") {
                let found = Self.names(of: address)
                let isNamed = found.contains { name in names.contains { Self.matches(name, $0) } }
                response.resume(
                    returning: isNamed || names.contains { !$0.hasPrefix("*.") && Self.addresses(of: $0).contains(address) })
            }
        }
    }

    private static func matches(_ name: String, _ pattern: String) -> Bool {
        let name = name.hasSuffix(".") ? String(name.dropLast()) : name
        return pattern.hasPrefix("*.") ? name.hasSuffix(pattern.dropFirst()) : name == pattern
    }

    /// All names that an address has: there may be several.
    private static func names(of address: IPAddressBytes) -> [String] {
        let family = address.bytes.count == 4 ? AF_INET : AF_INET6
        return unsafe withUnsafeTemporaryAllocation(of: CChar.self, capacity: 32 << 10) { capacity in
            var host = unsafe hostent()
            var found: UnsafeMutablePointer<hostent>?
            var problem: Int32 = 0
            let code = unsafe gethostbyaddr_r(
                address.bytes, socklen_t(address.bytes.count), family, &host, capacity.baseAddress!, capacity.count, &found,
                &problem)
            guard code == 0, let found = unsafe found else { return [] }
            var names = unsafe found.pointee.h_name.map { unsafe [String(cString: $0)] } ?? []
            var alias = unsafe found.pointee.h_aliases
            while let name = unsafe alias?.pointee {
                unsafe names.append(String(cString: name))
                unsafe alias = alias?.successor()
            }
            return names
        }
    }

    private static func addresses(of name: String) -> [IPAddressBytes] {
        var wanted = unsafe addrinfo()
        unsafe wanted.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard unsafe getaddrinfo(name, nil, &wanted, &found) == 0 else { return [] }
        defer { unsafe freeaddrinfo(found) }
        var addresses: [IPAddressBytes] = []
        var next = unsafe found
        while let entry = unsafe next {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let code = unsafe getnameinfo(
                entry.pointee.ai_addr, entry.pointee.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
            let bytes = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            if code == 0, let address = IPAddressBytes(String(decoding: bytes, as: UTF8.self)) { addresses.append(address) }
            unsafe next = entry.pointee.ai_next
        }
        return addresses
    }
}
