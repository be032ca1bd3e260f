internal import Platform

/// The name that a slip of the hand may have turned into `word`; nil when none is near.
package func nearest(_ word: String, in names: [String]) -> String? {
    guard word.utf8.count <= 64 else { return nil }
    let candidates = names.map { (name: $0, distance: editDistance(word.lowercased(), $0.lowercased())) }
    guard let best = candidates.min(by: { ($0.distance, $0.name) < ($1.distance, $1.name) }) else { return nil }
    return best.distance <= max(1, min(3, word.utf8.count / 3)) ? best.name : nil
}
