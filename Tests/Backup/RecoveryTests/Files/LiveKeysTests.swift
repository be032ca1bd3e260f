import Mutations
import Platform
import Recovery
import Testing

@Suite struct LiveKeysTests {
    @Test("Each live key is visited once, however many rounds that takes", arguments: 0..<20 as Range<UInt64>)
    func visitsEachKeyOnce(seed: UInt64) throws {
        let made = try Fabricated(seed: seed, steps: Int(seed) * 8 + 5, applied: .max)
        let results = try [1000, 3].map { limit in
            var values: [[UInt8]: [UInt8]] = [:]
            try LiveKeys.forEach(in: made.path, disk: made.disk, keyLimit: limit) { key, value in
                let earlier = values.updateValue(value, forKey: key)
                #expect(earlier == nil)
            }
            return values
        }
        #expect(Int64(results[0].count) == made.keys[UInt64(made.entries.count)])
        #expect(results[0] == results[1])
    }
}
