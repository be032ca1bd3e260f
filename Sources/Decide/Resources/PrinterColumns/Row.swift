package import Platform

/// One thing that is shown of an object: a column of the tables that commands print, of those that the API gives kubectl, and
/// of those that Kubernetes makes itself.
package struct Row<Object>: Sendable {
    /// `Last Snapshot`
    package var name: String
    /// One sentence.
    package var help: String
    package var inCommands: Place
    package var inAPI: Place
    /// How Kubernetes finds the value; nil where it does not show it.
    package var printed: PrinterColumn?
    /// Where there is one, commands show the row only if it is so for one of the objects.
    package var isOfInterest: (@Sendable (Object) -> Bool)?
    package var value: @Sendable (Object, Timestamp) -> Shown

    package init(
        _ name: String, _ help: String, commands: Place = .always, api: Place = .always, printed: PrinterColumn? = nil,
        where isOfInterest: (@Sendable (Object) -> Bool)? = nil,
        _ value: @escaping @Sendable (Object, Timestamp) -> Shown
    ) {
        self.name = name
        self.help = help
        self.inCommands = commands
        self.inAPI = api
        self.printed = printed
        self.isOfInterest = isOfInterest
        self.value = value
    }
}

/// When a table has a column.
package enum Place: Sendable, Hashable {
    case always
    /// With `-o wide`.
    case wide
    case never
}

/// A column of a CustomResourceDefinition.
package struct PrinterColumn: Sendable, Hashable {
    /// As OpenAPI names types, or `date`.
    package var type: String
    package var path: String
    /// Whether it stands after those that are not last, wherever its row is.
    package var isLast: Bool

    package init(_ type: String, _ path: String, isLast: Bool = false) {
        self.type = type
        self.path = path
        self.isLast = isLast
    }
}

/// What stands in a row. Who shows it writes sizes and times in its own way.
package struct Shown: Sendable, Hashable {
    package enum Value: Sendable, Hashable {
        /// Also where it is empty.
        case word(String)
        /// `-` where there is none.
        case text(String?)
        case bytes(Int64?)
        /// How long ago it was.
        case age(Timestamp?)
    }

    package var value: Value
    /// Nil for what is neither good nor bad.
    package var tone: Tone?

    static func word(_ text: String, _ tone: Tone? = nil) -> Shown { Shown(value: .word(text), tone: tone) }

    static func text(_ text: String?) -> Shown { Shown(value: .text(text)) }

    /// `-` where it is empty.
    static func filled(_ text: String) -> Shown { .text(text.isEmpty ? nil : text) }

    static func bytes(_ count: Int64?) -> Shown { Shown(value: .bytes(count)) }

    /// `-` for 0.
    static func size(_ count: Int64) -> Shown { .bytes(count > 0 ? count : nil) }

    static func age(_ time: Timestamp?) -> Shown { Shown(value: .age(time)) }
}

/// What something means for who looks after it.
package enum Tone: Sendable, Hashable {
    case good
    case notice
    case bad
}

/// A resource whose objects are shown in tables.
package protocol ShownResource: Resource {
    static var rows: [Row<Self>] { get }
}
