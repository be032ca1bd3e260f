internal import KubernetesStorage
internal import Platform

/// Builds kubectl command lines for a POSIX shell.
enum KubectlCommand {
    /// Linux limits one argument to 128 KiB.
    private static let maxArgumentBytes = 100_000

    /// - Parameter apiVersion: The version whose fields the patch names.
    static func patch(_ key: StorageKey, apiVersion: String, json: [UInt8]) -> String {
        let parts = apiVersion.split(separator: "/")
        let type = parts.count == 2 ? "\(key.resource.plural).\(parts[1]).\(parts[0])" : key.resource.plural
        let command = "kubectl patch \(Self.target(key, type: type)) --field-manager \(ObjectMerge.fieldManager) --type json"
        let patch = shellQuoted(String(decoding: json, as: UTF8.self))
        // The shell's own printf has no such limit, and keeps a Secret out of the process list.
        return json.count > Self.maxArgumentBytes || key.resource.kind == "Secret"
            ? "printf %s \(patch) | \(command) --patch-file /dev/stdin" : "\(command) -p \(patch)"
    }

    static func delete(_ key: StorageKey) -> String { "kubectl delete \(Self.target(key, type: key.resource.description))" }

    private static func target(_ key: StorageKey, type: String) -> String {
        shellQuoted("\(type)/\(key.name)") + (key.namespace.isEmpty ? "" : " -n \(shellQuoted(key.namespace))")
    }
}
