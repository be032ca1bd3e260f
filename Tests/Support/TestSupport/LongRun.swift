internal import Glibc

/// Whether this is `scripts/test --long`, which runs the full matrices of engines and sizes.
package let isLongRun = unsafe getenv("QUORATE_LONG") != nil

/// The first `usual` cases of a matrix, or all of them in a long run.
package func sampled<Cases: Collection>(_ cases: Cases, usual: Int = 1) -> [Cases.Element] {
    Array(cases.prefix(isLongRun ? cases.count : usual))
}
