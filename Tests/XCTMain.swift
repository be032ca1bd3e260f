import Testing
import XCTest

// The entry point of the test bundle. Without this file SwiftPM generates one, and for that it needs an index of all sources
// to search for XCTest cases. There are none, and `scripts/build` saves the time to write the index.
if CommandLine.arguments.contains("swift-testing") {
    await Testing.__swiftPMEntryPoint() as Never
} else {
    XCTMain([XCTestCaseEntry]()) as Never
}
