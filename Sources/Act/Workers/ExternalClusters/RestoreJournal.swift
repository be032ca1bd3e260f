package import Backups
internal import Platform

/// The restores that `restore-host` has made on this host, whether or not a backup store could be told. It is a ``StoreRecord``
/// with only `restores`, whose states mean nothing.
package enum RestoreJournal {
    /// In the service's directory, which its sandbox lets it read.
    package static let directory = "/var/lib/quorate/.restores"
    /// The record's name. A new host has no spec yet that could give one.
    package static let name = "host"

    package static var files: any BackupFiles { DirectoryFiles(path: self.directory, disk: OwnerPreservingDisk()) }
}
