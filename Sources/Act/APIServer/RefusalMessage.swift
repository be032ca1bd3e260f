/// Says why a spec was refused: its first five errors, the number of the others, and then `consequence`, which is a sentence.
package func refusalMessage(_ errors: [String], consequence: String) -> String {
    var parts = Array(errors.prefix(5))
    if errors.count > parts.count { parts.append("and \(errors.count - parts.count) more") }
    var message = ""
    for (index, part) in parts.enumerated() {
        let mark = index == parts.count - 1 ? "." : ";"
        message += part.hasSuffix("?") || part.hasSuffix(".") ? "\(part) " : "\(part)\(mark) "
    }
    return message + consequence
}
