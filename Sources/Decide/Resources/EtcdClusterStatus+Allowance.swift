package import Platform

extension MemberStatus {
    /// By the size that the member last reported.
    package var allowance: DatabaseAllowance { DatabaseAllowance(bytes: self.dbSize) }
}

extension EtcdClusterStatus {
    /// By the largest database of a member.
    package var allowance: DatabaseAllowance { DatabaseAllowance(bytes: self.members.map(\.dbSize).max() ?? 0) }
}
