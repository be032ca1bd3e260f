internal import Platform

extension DecodedObject {
    /// The field manager with the latest time; nil if several wrote in that second.
    package var latestFieldManager: String? {
        let latest = self.managedFields.compactMap { $0["time"]?.string }.max()
        let managers = Set(self.managedFields.filter { $0["time"]?.string == latest }.compactMap { $0["manager"]?.string })
        return managers.count == 1 ? managers.first : nil
    }

    /// Enough to tell who wrote the object, in less memory.
    package func onlyMetadata() -> DecodedObject {
        var result = self
        result.node = .mapping(["metadata": self.node["metadata"] ?? .null])
        return result
    }
}
