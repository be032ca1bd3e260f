internal import EtcdWire
internal import Logging
internal import Platform
internal import Resources
internal import StateStore

/// Lists and watches collections.
struct Listing: Sendable {
    /// Objects of one revision.
    struct Page: Sendable {
        var items: [ObjectCollection.Item] = []
        var revision: Int64
        /// What asks for the next page: its revision, and the key after which it begins. Nil when this is the last one.
        var rest: String?
    }

    let store: any StoreClient
    let clock: any WallClock
    let logger: Logger

    /// Keys read with one request.
    private static let pageSize: Int64 = 500

    func respond(to request: APIRequest, _ collection: ObjectCollection, namespace: String?) async throws -> APIResponse {
        let selector = try Selector(request, hasField: collection.hasField)
        let presentation = Presentation(collection, for: request) { self.clock.now() }
        let start = try Start(request)
        let scan = Scan(collection: collection, prefix: collection.prefix(namespace), selector: selector)
        guard request.isWatch else { return .json(200, presentation.list(try await self.page(scan, start))) }
        var initial = Page(revision: start.revision)
        if start.hasInitialEvents {
            initial = try await self.page(scan, start)
        } else if initial.revision == 0 {
            initial.revision = try await self.read(RangeRequest(key: Array(scan.prefix.utf8)), 0).header.revision
        }
        let sendsBookmarks = request.flag("allowWatchBookmarks")
        return .watch(
            WatchStream(
                store: self.store, clock: self.clock, presentation: presentation, selector: selector, prefix: scan.prefix,
                initial: initial.items, revision: initial.revision, sendsBookmarks: sendsBookmarks,
                marksInitial: sendsBookmarks && request.flag("sendInitialEvents"),
                timeout: try request.number("timeoutSeconds").map { .seconds(min(max($0, 1), 86_400)) } ?? .seconds(3600)))
    }

    /// Where a list or a watch begins.
    private struct Start {
        /// Nothing older is good enough; 0 for the newest.
        var revision: Int64
        /// Whether to read at that very revision.
        var isExact = false
        /// The first page has all keys; the others begin after this end of a key.
        var after: String?
        var limit = Int.max
        /// Whether a watch first tells what is there.
        var hasInitialEvents = true

        /// The rules for what goes together are Kubernetes' own.
        init(_ request: APIRequest) throws(StatusError) {
            self.revision = try request.number("resourceVersion") ?? 0
            let match = request.query["resourceVersionMatch"] ?? ""
            if request.isWatch {
                let says = request.query["sendInitialEvents"] != nil
                guard match == (says ? "NotOlderThan" : "") else {
                    throw .badRequest(
                        "a watch takes sendInitialEvents and resourceVersionMatch=NotOlderThan together, or neither")
                }
                self.hasInitialEvents = says ? request.flag("sendInitialEvents") : self.revision == 0
                return
            }
            self.isExact = match == "Exact"
            if !match.isEmpty, request.query["resourceVersion"] ?? "" == "" || self.isExact && self.revision == 0 {
                throw .badRequest("resourceVersionMatch: \(match): needs a resourceVersion\(self.isExact ? " above 0" : "")")
            }
            if let limit = try request.number("limit"), limit > 0 { self.limit = Int(clamping: limit) }
            guard let rest = request.query["continue"], !rest.isEmpty else { return }
            let parts = rest.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, let revision = Int64(parts[0]), revision > 0, match.isEmpty, self.revision == 0 else {
                throw .badRequest(
                    "continue: \(quoted(rest)): must be the metadata.continue of the previous page, without resourceVersion")
            }
            self.revision = revision
            self.isExact = true
            self.after = String(parts[1])
        }
    }

    /// Which objects are read.
    private struct Scan {
        var collection: ObjectCollection
        var prefix: String
        var selector: Selector
    }

    private func page(_ scan: Scan, _ start: Start) async throws -> Page {
        let range = PrefixRange(prefix: scan.prefix)
        var request = RangeRequest(
            key: range.start, rangeEnd: range.end, limit: Self.pageSize, revision: start.isExact ? start.revision : 0)
        if let after = start.after { request.key += Array(after.utf8) + [0] }
        var (page, last) = (Page(revision: request.revision), "")
        while true {
            let response = try await self.read(request, start.revision)
            if page.revision == 0 {
                page.revision = response.header.revision
                request.revision = page.revision
                guard start.revision <= page.revision else { throw StatusError.tooNew(start.revision, than: page.revision) }
            }
            for stored in response.kvs {
                let key = String(decoding: stored.key, as: UTF8.self)
                guard let item = self.item(key, stored, scan.collection), scan.selector.matches(item.document) else { continue }
                guard page.items.count < start.limit else {
                    page.rest = "\(page.revision):\(last.dropFirst(scan.prefix.count))"
                    return page
                }
                page.items.append(item)
                last = key
            }
            guard response.more, let end = response.kvs.last else { return page }
            request.key = end.key + [0]
        }
    }

    private func read(_ request: RangeRequest, _ wanted: Int64) async throws -> RangeResponse {
        do throws(EtcdError) {
            return try await self.store.range(request)
        } catch {
            // Compacted, or not reached yet: the newest revision tells.
            guard error.code == .outOfRange,
                let now = try? await self.store.range(RangeRequest(key: request.key)).header.revision
            else { throw ObjectStoreError(error, key: String(decoding: request.key, as: UTF8.self)) }
            throw wanted > now
                ? StatusError.tooNew(wanted, than: now)
                : .gone("too old resource version: \(wanted); the newest is \(now): list again from the start")
        }
    }

    private func item(_ key: String, _ stored: KeyValue, _ collection: ObjectCollection) -> ObjectCollection.Item? {
        do {
            return try collection.read(key, stored.value, stored.modRevision)
        } catch {
            self.logger.error("skipped an object that cannot be read", metadata: ["key": "\(key)", "reason": "\(error)"])
            return nil
        }
    }
}

extension StatusError {
    /// Kubernetes' clients know the cause, and ask again without a version.
    fileprivate static func tooNew(_ wanted: Int64, than now: Int64) -> StatusError {
        var error = StatusError(504, "Timeout", "Too large resource version: \(wanted), current: \(now)")
        error.causeType = "ResourceVersionTooLarge"
        error.causes = [SpecError("", "Too large resource version")]
        return error
    }
}
