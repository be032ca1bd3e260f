import EtcdWire
import Platform

@testable import Member

/// What real etcd was asked and answered. `Answers/ask` asks a fresh member with curl: a file for each version is its output.
struct EtcdAnswer: Sendable, CustomStringConvertible {
    var method = ""
    var target = ""
    var body = ""
    var status = 0
    /// Of the answer's body.
    var lines: [String] = []

    var description: String { "\(self.method) \(self.target) \(self.body)" }

    var path: Substring { self.target.prefix { $0 != "?" } }
    var isText: Bool { self.lines.first.map { !$0.hasPrefix("{") } ?? false }

    static let newest = EtcdAnswer.read("etcd-3.5.1.txt")
    static let older = EtcdAnswer.read("etcd-3.4.23.txt")

    private static func read(_ name: String) -> [EtcdAnswer] {
        let folder = #filePath.split(separator: "/").dropLast().reduce(into: "") { $0 += "/\($1)" } + "/Answers/"
        guard let file = try? RealDisk().open(folder + name, .read), let size = try? file.size(),
            let bytes = try? file.read(at: 0, count: Int(size))
        else { return [] }
        try? file.close()
        var responses: [EtcdAnswer] = []
        var (isAnswer, isNewLine) = (false, false)
        // By bytes: to Swift a line break may be part of a character.
        for line in bytes.split(separator: 0x0A) {
            let text = String(decoding: line.dropFirst(2), as: UTF8.self)
            switch line.first {
            case UInt8(ascii: ">"):
                let words = text.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: false)
                responses.append(EtcdAnswer(method: String(words[0]), target: String(words[1])))
                (isAnswer, isNewLine) = (false, false)
            case UInt8(ascii: "<"):
                responses[responses.count - 1].status = Int(text.prefix(3)) ?? 0
                isAnswer = true
            case UInt8(ascii: "|") where isAnswer: responses[responses.count - 1].lines.append(text)
            default:
                responses[responses.count - 1].body += (isNewLine ? "\n" : "") + text
                isNewLine = true
            }
        }
        return responses
    }
}

extension JSONValue {
    init(_ text: String) throws {
        self = try JSONScanner.only(Array(text.utf8)[...])
    }

    subscript(name: String) -> JSONValue? {
        guard case .object(let members) = self else { return nil }
        return members.first { $0.name.elementsEqual(name.utf8) }?.value
    }

    var text: String? {
        guard case .string(let text) = self else { return nil }
        return String(decoding: unescaped(text), as: UTF8.self)
    }

    var number: Int? {
        guard case .number(let text) = self else { return nil }
        return Int(String(decoding: text, as: UTF8.self))
    }
}
