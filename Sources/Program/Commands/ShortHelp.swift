internal import ArgumentParser

/// The top-level help, which fits a terminal of 80 by 24. `help --all` prints the parser's full help instead.
///
/// Hiding commands in the parser would also remove their man pages and completions.
enum ShortHelp {
    static let text = """
        Runs etcd clusters from YAML specs: scaling, backups and disaster recovery.

        USAGE: quorate <subcommand>

          run         Run the controller.
          apply       Create or update objects from spec files.
          get         List clusters, snapshots, restores, drills, hosts or events.
          describe    Show a cluster's members, conditions, backups and events.
          endpoints   Print the URLs that a cluster's clients connect to.
          logs        Print the logs of a cluster's members.
          dashboard   Show a live dashboard in a browser.
          snapshot    Take a snapshot of a cluster now.
          backups     List a cluster's backups and its recovery window.
          restore     Restore a cluster, optionally to a point in time.
          protect     Back up this host's Kubernetes control plane continuously.
          diagnose    Check the health of any running etcd cluster.

        Examples:
          quorate run examples/orders.yaml --data-dir ./data/.controller
          quorate get ec

        See 'quorate help --all' for all commands, 'quorate help <subcommand>' for one.

        """

    /// Whether a message of the parser is its top-level help, however that was requested.
    static func replaces(_ message: String) -> Bool {
        message == Quorate.fullMessage(for: CleanExit.helpRequest(Quorate.self))
    }

    /// Whether the command line requests the full help.
    static func isBypassed(by arguments: [String]) -> Bool {
        ["help", "--help", "-h"].contains(arguments.first) && arguments.contains("--all")
    }
}
