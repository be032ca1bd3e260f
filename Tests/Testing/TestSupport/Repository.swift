/// The working copy that the tests were built from.
public enum Repository {
    /// The absolute path of a file, given relative to the top of the working copy.
    public static func path(_ name: String) -> String {
        #filePath.split(separator: "/").dropLast(4).reduce(into: "") { $0 += "/\($1)" } + "/" + name
    }
}
