# Made by `UPDATE=1 swift test --filter ManifestFileTests`.
apiVersion: v2
name: quorate
description: An operator for etcd clusters, with backups, point-in-time restore and drills
type: application
version: 0.1.0
appVersion: "0.1.0"
