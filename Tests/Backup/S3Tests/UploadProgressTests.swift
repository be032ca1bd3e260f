import Backups
import Synchronization
import Testing

@testable import S3

@Suite struct UploadProgressTests {
    @Test("An upload reports the bytes that its parts send, also through a fence")
    func parts() throws {
        let bucket = StrictStore()
        let files = FencedFiles(files: try bucket.files(), writer: StoreWriter(cluster: "default/orders", uid: "u1"))
        let upload = try #require(try files.upload("s.snapshot") as? any ObservableUpload)
        let reports = Atomic(0)
        upload.onProgress { reports.add(1, ordering: .relaxed) }
        try upload.write([UInt8](repeating: 1, count: 3 * bucket.part))
        _ = try upload.commit()
        #expect(reports.load(ordering: .relaxed) == 3)
    }
}
