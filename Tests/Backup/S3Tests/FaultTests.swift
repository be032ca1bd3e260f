import Backups
import Platform
import Synchronization
import TestSupport
import Testing

@testable import S3

/// Bad days of a store.
@Suite struct FaultTests {
    private let store = StrictStore()

    private static let big = content(140_000)
    private static let expected: [String: [UInt8]] = [
        "backups/etcd/a": [2, 2], "backups/etcd/orders.snapshot": Self.big, "backups/etcd/small.snapshot": [3],
    ]

    /// What a store is used for, in steps that can each be tried again.
    private enum Step: CaseIterable {
        case create, change, upload, uploadSmall, list, read, remove
    }

    private static func take(_ step: Step, _ files: S3Files) throws(BackupError) {
        switch step {
        case .create: try files.put("a", [1], if: .absent)
        case .change:
            guard let file = try files.stat("a") else { throw BackupError(.notFound, "a is gone") }
            try files.put("a", [2, 2], if: .unchanged(file.tag))
        case .upload: try Self.upload("orders.snapshot", Self.big, files)
        case .uploadSmall: try Self.upload("small.snapshot", [3], files)
        case .list:
            let names = try files.list("").map(\.name)
            guard names == ["a", "old", "orders.snapshot", "small.snapshot"] else { throw BackupError(.damaged, "\(names)") }
        case .read:
            let bytes = try files.read("orders.snapshot", at: 0, count: 300_000)
            guard bytes == Self.big else { throw BackupError(.damaged, "\(bytes.count) bytes") }
        case .remove: try files.remove(["old"])
        }
    }

    private static func upload(_ name: String, _ bytes: [UInt8], _ files: S3Files) throws(BackupError) {
        let upload = try files.upload(name)
        do {
            try upload.write(bytes)
            _ = try upload.commit()
        } catch {
            upload.abandon()
            throw error
        }
    }

    /// Takes all steps with one fault, each again after an error.
    private func run(_ fault: StrictStore.Fault?, at number: Int) throws -> [BackupError] {
        self.store.change { state in
            (state.objects, state.uploads, state.count, state.faults) = ([:], [:], 0, [:])
            state.objects["backups/etcd/old"] = .init(bytes: [0], modified: Timestamp(seconds: 0))
            state.faults[number] = fault
        }
        let files = try self.store.files()
        var errors: [BackupError] = []
        for step in Step.allCases {
            guard let error = trouble({ () throws(BackupError) in try Self.take(step, files) }) else { continue }
            errors.append(error)
            // Nothing is half there.
            for (key, bytes) in self.store.contents where !key.contains(".quorate-check-") {
                #expect([Self.expected[key], [0], [1]].contains(bytes), "\(key) after \(error)")
            }
            try Self.take(step, files)
        }
        #expect(self.store.contents.filter { !$0.key.contains(".quorate-check-") } == Self.expected)
        // An upload whose beginning got lost is swept.
        self.store.change { state in
            for id in state.uploads.keys { state.uploads[id]?.begun = Timestamp(seconds: 0) }
        }
        if let error = trouble({ () throws(BackupError) in try files.sweep() }) {
            errors.append(error)
            try files.sweep()
        }
        #expect(self.store.state.withLock { $0.uploads.isEmpty && $0.complaints.isEmpty })
        return errors
    }

    @Test(
        "One fault at any request, that passes, is not even noticed",
        arguments: [
            .cutRequest, .lostAnswer, .status(503, "SlowDown"), .status(500, "InternalError"), .lie(500, "InternalError"),
            .lie(502, "BadGateway"), .status(403, "SignatureDoesNotMatch"), .status(400, "ExpiredToken"),
            .status(400, "RequestTimeout"), .status(429, "TooManyRequests"),
        ] as [StrictStore.Fault])
    func passing(fault: StrictStore.Fault) throws {
        #expect(try self.run(nil, at: 0) == [])
        let count = self.store.state.withLock { $0.count }
        for number in 0..<count {
            #expect(try self.run(fault, at: number) == [], "\(fault) at request \(number)")
        }
    }

    @Test(
        "One fault at any request, that does not pass by itself, is reported, and it goes on afterwards",
        arguments: [
            (StrictStore.Fault.status(403, "AccessDenied"), BackupError.Code.denied),
            (.status(507, "XMinioStorageFull"), .full),
            (.status(501, "NotImplemented"), .refused),
        ])
    func lasting(fault: StrictStore.Fault, code: BackupError.Code) throws {
        #expect(try self.run(nil, at: 0) == [])
        let count = self.store.state.withLock { $0.count }
        for number in 0..<count {
            let errors = try self.run(fault, at: number)
            // What is only tidied up is left for a sweep.
            #expect(errors.count <= 1 && errors.allSatisfy { $0.code == code }, "\(fault) at request \(number)")
            #expect(errors.allSatisfy { $0.message.hasPrefix("s3://bucket") && !$0.message.contains("\n") })
        }
    }

    @Test("A 409 is retried, except that completing an upload needs a new upload")
    func conflictingRequest() throws {
        #expect(try self.run(nil, at: 0) == [])
        let count = self.store.state.withLock { $0.count }
        let errors = try (0..<count).flatMap { try self.run(.status(409, "ConditionalRequestConflict"), at: $0) }
        #expect(errors.map(\.code) == [.unavailable])
        #expect(errors.first?.message.contains("completing an upload") == true)
    }

    @Test func waitsASecondAfterTooManyRequests() throws {
        let waits = Waits()
        let files = try self.store.files(waits: waits)
        self.store.change { $0.faults = [0: .status(429, "TooManyRequests"), 1: .status(429, "SlowDown")] }
        try files.put("a", [1], if: .absent)
        let all = waits.all.withLock { $0 }
        #expect(all.count == 2 && all.allSatisfy { $0 >= .seconds(1) })
    }

    @Test("A refusal names the rights that are needed, each once")
    func rights() throws {
        let files = try self.store.files()
        self.store.change { ($0.faults[0], $0.faults[1]) = (.status(403, "AccessDenied"), .status(403, "AccessDenied")) }
        let list = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(list?.message == "s3://bucket: LIST: 403 AccessDenied: the key test needs s3:ListBucket on s3://bucket")
        let get = trouble { () throws(BackupError) in _ = try files.read("a", at: 0, count: 1) }
        #expect(get?.message.hasSuffix("s3:GetObject on s3://bucket/backups/etcd/a, and s3:ListBucket on s3://bucket") == true)
    }

    @Test("A lost answer to a write, where another was quicker, is a conflict")
    func another() throws {
        let files = try self.store.files()
        try files.put("a", [1], if: .absent)
        let next = self.store.state.withLock { $0.count }
        self.store.change { state in
            state.objects["backups/etcd/b"] = .init(bytes: [7], modified: Timestamp(seconds: 0))
            state.faults[next] = .cutRequest
        }
        let error = trouble { () throws(BackupError) in try files.put("b", [8], if: .absent) }
        #expect(error?.code == .conflict)
        #expect(self.store.contents["backups/etcd/b"] == [7])
    }

    @Test func retries() throws {
        let waits = Waits()
        let files = try self.store.files(waits: waits)
        self.store.change { $0.faults = [0: .status(503, "SlowDown", retryAfter: 3), 1: .status(503, "SlowDown")] }
        #expect(try files.list("") == [])
        let first = waits.all.withLock { $0 }
        #expect(first.count == 2 && first[0] >= .seconds(3) && first[1] <= .milliseconds(400))

        self.store.change { state in for number in 3..<20 { state.faults[number] = .status(503, "SlowDown") } }
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.message == "s3://bucket: LIST: 503 SlowDown: the store at 127.0.0.1:9 is overloaded")
        #expect(error?.code == .unavailable)
        #expect(self.store.state.withLock { $0.count } == 7)
    }

    @Test("A part that hangs has a time that fits its size, and is sent again")
    func hanging() throws {
        let (store, bytes) = (StrictStore(part: 1 << 20), [UInt8](repeating: 7, count: 1 << 20))
        let files = try store.files()
        // The look at the conditions, the beginning, and the part.
        store.change { $0.faults[5] = .hang }
        try Self.upload("orders.snapshot", bytes, files)
        #expect(store.contents == ["backups/etcd/orders.snapshot": bytes])
        let limits = store.state.withLock { $0.limits }
        #expect(limits[4...6] == [.seconds(10), .seconds(12), .seconds(14)])
    }

    @Test func pace() {
        let part = 16 << 20
        var pace = Pace()
        let first = pace
        #expect(pace.time(for: part) == .seconds(32) && pace.time(for: 0) == .zero)
        pace.learn(from: first, bytes: part, taken: nil)
        pace.learn(from: first, bytes: part, taken: nil)
        #expect(pace.time(for: part) == .seconds(64), "Both hung at once")
        for _ in 0..<9 { pace.learn(from: pace, bytes: part, taken: nil) }
        #expect(pace.time(for: part) == .seconds(256))
        pace.learn(from: pace, bytes: 1000, taken: .zero)
        #expect(pace.time(for: part) == .seconds(256), "What is small says nothing")
        pace.learn(from: pace, bytes: part, taken: .seconds(40))
        #expect(pace.time(for: part) == .seconds(80), "Twice what was needed")
        pace.learn(from: pace, bytes: part, taken: .seconds(1))
        #expect(pace == first)
    }

    @Test func nobodyThere() throws {
        let files = try self.store.files()
        self.store.change { state in for number in 0..<20 { state.faults[number] = .cutRequest } }
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.code == .unavailable)
        #expect(error?.message == "s3://bucket: LIST: 127.0.0.1:9 does not respond: it closed the connection")
        #expect(self.store.state.withLock { $0.count } == 4)
    }

    @Test func otherClockAndRegion() throws {
        self.store.change { ($0.skew, $0.region) = (.seconds(7200), "eu-test-1") }
        let files = try self.store.files()
        try files.put("a", [1], if: .absent)
        let count = self.store.state.withLock { $0.count }
        #expect(try files.list("").count == 1)
        #expect(self.store.state.withLock { $0.count } == count + 1, "Both were learnt")
    }

    @Test("A redirection is not followed")
    func redirection() throws {
        self.store.change { $0.redirect = "http://127.0.0.1:10/bucket/backups/etcd/a" }
        let files = try self.store.files()
        let error = trouble { () throws(BackupError) in _ = try files.read("a", at: 0, count: 1) }
        #expect(error?.code == .denied)
        #expect(self.store.state.withLock { $0.count == 1 && $0.complaints.isEmpty })
    }

    @Test func noBucket() throws {
        let files = try self.store.files { $0.bucket = "missing" }
        for error in [
            trouble { () throws(BackupError) in _ = try files.list("") },
            trouble { () throws(BackupError) in _ = try files.stat("a") },
            trouble { () throws(BackupError) in try files.put("a", [1], if: .absent) },
        ] {
            #expect(error?.message.contains("there is no bucket missing") == true)
            #expect(error?.code == .unavailable && error?.needsPerson == true)
        }
    }

    @Test func full() throws {
        let files = try self.store.files()
        self.store.change { $0.isFull = true }
        #expect(trouble { () throws(BackupError) in try files.put("a", [1], if: .absent) }?.code == .full)
        #expect(self.store.contents.isEmpty)
        self.store.change { $0.isFull = false }
        try files.put("a", [1], if: .absent)
    }

    @Test("A store that only says that it has failed may be full")
    func failing() throws {
        let files = try self.store.files()
        self.store.change { state in for number in 0..<4 { state.faults[number] = .status(500, "InternalError") } }
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.code == .unavailable && error?.message.contains("free space") == true)
    }

    @Test("Credentials are read again once the store refuses them")
    func credentials() throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/credentials"
        func write(_ secret: String, _ token: String) throws {
            let file = try RealDisk().open(path, .create)
            try file.truncate(to: 0)
            let lines = ["[default]", "aws_access_key_id = session", "aws_secret_access_key = \(secret)"]
            try file.write(Array((lines + ["aws_session_token = \(token)"]).joined(separator: "\n").utf8), at: 0)
            try file.close()
        }
        let files = try self.store.files(environment: [:], disk: RealDisk()) { $0.credentialsFile = path }
        #expect(trouble { () throws(BackupError) in _ = try files.list("") }?.code == .denied)
        self.store.change { state in
            state.secrets["session"] = "hidden1"
            state.tokens["session"] = "first"
        }
        try write("hidden1", "first")
        #expect(try files.list("") == [])

        self.store.change { $0.tokens["session"] = "second" }
        let old = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(old?.code == .denied && old?.message.contains("renew \(path)") == true)
        try write("hidden1", "second")
        #expect(try files.list("") == [])

        try write("hidden2", "second")
        #expect(try files.list("") == [], "What works is not read again")
        self.store.change { $0.secrets["session"] = "hidden3" }
        let wrong = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(wrong?.code == .denied && wrong?.message.contains("key session") == true)
        #expect(wrong?.message.contains("hidden") == false)
    }

    @Test("Files are found in the home of who runs the program")
    func home() throws {
        let (directory, disk) = (try TemporaryDirectory(), RealDisk())
        let file = try disk.open(directory.path + "/keys", .create)
        try file.write(Array("[default]\naws_access_key_id = test\naws_secret_access_key = testsecret\n".utf8), at: 0)
        try file.close()
        let home = ["HOME": directory.path]
        #expect(try self.store.files(environment: home, disk: disk) { $0.credentialsFile = "~/keys" }.list("") == [])
        let variable = ["HOME": directory.path, "AWS_SHARED_CREDENTIALS_FILE": "~/keys"]
        #expect(try self.store.files(environment: variable, disk: disk).list("") == [])

        let files = try self.store.files(environment: [:], disk: disk) { $0.credentialsFile = "~/keys" }
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.code == .denied && error?.message.contains("~/keys: there is no HOME") == true)
    }

    @Test("The keys of a Secret are used, with or without a newline, and those of the environment never stand in")
    func secret() throws {
        let keys = ["AWS_ACCESS_KEY_ID": "test\n", "AWS_SECRET_ACCESS_KEY": "testsecret"]
        #expect(try self.store.files(environment: [:], secret: keys).list("") == [])
        let files = try self.store.files(secret: ["other": "key"])
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.code == .denied && error?.message.contains("the Secret shop/keys needs AWS_ACCESS_KEY_ID") == true)
    }

    @Test func noCredentials() throws {
        let files = try self.store.files(environment: [:])
        let error = trouble { () throws(BackupError) in _ = try files.list("") }
        #expect(error?.code == .denied && error?.message.contains("AWS_ACCESS_KEY_ID") == true)
        #expect(self.store.state.withLock { $0.count } == 0)
    }
}
