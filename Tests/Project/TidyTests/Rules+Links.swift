extension Rules {
    /// Each relative link in a Markdown page names a file or directory that exists, and its anchor names a heading there.
    /// - Parameter exists: Whether a path, relative to the top of the repository, exists. `files` lacks images and directories.
    static func links(_ files: [SourceFile], exists: (String) -> Bool) -> [Complaint] {
        let pages = files.filter(\.isPage)
        let anchors = Dictionary(uniqueKeysWithValues: pages.map { ($0.path, $0.anchors) })
        var complaints: [Complaint] = []
        for page in pages {
            for (number, line) in page.prose where line.contains("]") {
                for link in line.matches(of: /\]\(([^)\s]+)\)/).map({ $0.1 }) where !link.contains("://") {
                    let parts = link.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
                    guard let target = parts[0].isEmpty ? page.path : page.resolve(parts[0]), exists(target) else {
                        complaints.append(Complaint(path: page.path, line: number, message: "\(link): no such file"))
                        continue
                    }
                    if parts.count == 2, anchors[target]?.contains(String(parts[1])) == false {
                        complaints.append(Complaint(path: page.path, line: number, message: "\(link): no such heading"))
                    }
                }
            }
        }
        return complaints
    }
}

extension SourceFile {
    /// Whether it is a Markdown page. Those beside test data may come from other projects, and are left out.
    var isPage: Bool { self.path.hasSuffix(".md") && !self.path.hasPrefix("Tests/") }

    /// The lines outside fenced code blocks, numbered from 1.
    fileprivate var prose: [(number: Int, text: String)] {
        var isInCode = false
        var prose: [(number: Int, text: String)] = []
        for (index, bytes) in self.lines.enumerated() {
            let line = String(decoding: bytes, as: UTF8.self)
            if line.drop(while: { $0 == " " }).hasPrefix("```") {
                isInCode.toggle()
            } else if !isInCode {
                prose.append((index + 1, line))
            }
        }
        return prose
    }

    /// The anchors of its headings, as GitHub derives them: `## RPO, and RTO` has `rpo-and-rto`.
    fileprivate var anchors: Set<String> {
        var anchors: Set<String> = []
        for (_, line) in self.prose where line.hasPrefix("#") {
            guard let heading = line.wholeMatch(of: /#+ (.*)/) else { continue }
            let title = String(heading.1).replacing(/\]\([^)]*\)/, with: "").lowercased()
            anchors.insert(title.replacing(" ", with: "-").filter { $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" })
        }
        return anchors
    }

    /// The path that a link in this file leads to; nil if it leaves the repository.
    fileprivate func resolve(_ link: Substring) -> String? {
        var components = Array(self.components.dropLast())
        for component in link.split(separator: "/") where component != "." {
            if component != ".." {
                components.append(component)
            } else if components.popLast() == nil {
                return nil
            }
        }
        return components.joined(separator: "/")
    }
}
