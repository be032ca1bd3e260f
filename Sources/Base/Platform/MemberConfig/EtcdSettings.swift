/// The settings of a running etcd, by flag name. Nothing is validated: etcd has accepted them, also those that a native member
/// would refuse.
package struct EtcdSettings: Sendable, Hashable {
    /// Values as they would follow a flag. Booleans are `true` or `false`. An empty value means the default, and is omitted.
    package let values: [String: String]
    /// The path of the configuration file, if no setting could be read from it.
    package let unreadFile: String?

    /// - Parameter read: Returns the contents of the configuration file.
    package init<Failure>(
        arguments: [String], environment: [String: String], read: (String) throws(Failure) -> [UInt8]
    ) throws(Failure) {
        var reading = MemberReading()
        let file = reading.add(arguments: arguments, environment: environment)
        if let file { reading.add(file: file, try read(file)) }
        self.values = reading.values
        self.unreadFile = self.values.isEmpty ? file : nil
    }
}
