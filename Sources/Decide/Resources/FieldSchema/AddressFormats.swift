internal import Platform

extension Format where Value == String {
    /// A DNS name in a certificate. Its first label may be `*`.
    static var dnsName: Format {
        .text(schema: ["minLength": 1, "maxLength": 253]) { text in
            if isIPv4(text) || isIPv6(text) { return "is an IP address: put it in ipAddresses" }
            return text.utf8.count <= 253 && isHostName(text.hasPrefix("*.") ? String(text.dropFirst(2)) : text)
                ? nil : "must be a DNS name such as etcd.example.com, without a scheme or port"
        }
    }

    static var ipAddress: Format {
        .text(schema: ["minLength": 1]) { isIPv4($0) || isIPv6($0) ? nil : "must be an IP address such as 10.0.0.100" }
    }

    static var cidr: Format {
        .text(schema: ["pattern": "^[0-9A-Fa-f:.]+/[0-9]+$"]) { text in
            let parts = text.split(separator: "/", omittingEmptySubsequences: false)
            if parts.count == 2, let bits = UInt8(parts[1]), String(bits) == parts[1] {
                if isIPv4(parts[0]) && bits <= 32 || isIPv6(String(parts[0])) && bits <= 128 { return nil }
            }
            return "must be a CIDR range such as 10.0.0.0/8"
        }
    }
}
