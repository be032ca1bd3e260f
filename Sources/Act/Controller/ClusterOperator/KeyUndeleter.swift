package import Resources

/// Brings deleted keys back into running clusters.
package protocol KeyUndeleter: Sendable {
    /// Looks for the keys that an order asks for, tells what bringing them back would write, and writes it if approved.
    ///
    /// The work ends with the stream, whoever ends it. A stream that tells neither a result nor a failure was cut off.
    func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]>
}

/// Where no cluster runs.
package struct NoUndeleter: KeyUndeleter {
    package init() {}

    package func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]> {
        AsyncStream { stream in
            stream.yield([.failure("keys cannot be restored here")])
            stream.finish()
        }
    }
}
