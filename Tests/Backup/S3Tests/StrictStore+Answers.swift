import Platform
import Synchronization
import TestSupport

@testable import S3

extension StrictStore {
    /// Carries a request out, if S3 would.
    func answer(_ request: StrictRequest, _ body: [UInt8]) -> StrictAnswer {
        if let refusal = self.check(request, body) {
            return refusal
        }
        if let place = self.state.withLock({ $0.redirect }) { return StrictAnswer(307, headers: ["location": place]) }
        guard request.path == "/bucket" || request.path.hasPrefix("/bucket/") else { return StrictAnswer(404, "NoSuchBucket") }
        let key = StrictRequest.decoded(request.path.dropFirst("/bucket/".count))
        return self.state.withLock { state in
            if state.isFull, ["PUT", "POST"].contains(request.method) { return StrictAnswer(507, "XMinioStorageFull") }
            switch (request.method, key.isEmpty, request["uploads"] != nil, request["uploadId"]) {
            case ("GET", true, true, nil):
                return state.listsUploads ? self.uploads(request, state) : StrictAnswer(501, "NotImplemented")
            case ("GET", true, false, nil) where request["list-type"] == "2": return self.list(request, state)
            case ("POST", false, true, nil):
                let id = "upload/\(state.count)+&"
                state.uploads[id] = Upload(key: key, begun: self.date(state))
                return StrictAnswer(
                    xml:
                        "<InitiateMultipartUploadResult><UploadId>upload/\(state.count)+&amp;</UploadId>"
                        + "</InitiateMultipartUploadResult>"
                )
            case (_, false, false, let id?):
                guard state.uploads[id]?.key == key else { return StrictAnswer(404, "NoSuchUpload") }
                return self.upload(request, body, id, &state)
            case ("PUT", false, false, nil): return self.put(request, key, body, &state)
            case ("GET", false, false, nil), ("HEAD", false, false, nil): return self.get(request, key, state)
            case ("POST", true, false, nil) where request["delete"] != nil: return self.deleteObjects(body, &state)
            case ("DELETE", false, false, nil):
                if state.protectedKeys.contains(key) || !state.allowsDeletions { return StrictAnswer(403, "AccessDenied") }
                state.objects[key] = nil
                return StrictAnswer(204)
            default: return StrictAnswer(400, "InvalidRequest")
            }
        }
    }

    private func date(_ state: State) -> Timestamp { self.clock.now() + state.skew }

    // MARK: - Who asks

    private func check(_ request: StrictRequest, _ body: [UInt8]) -> StrictAnswer? {
        let state = self.state.withLock { $0 }
        guard !["PUT", "POST"].contains(request.method) || request.headers["content-length"] != nil else {
            return StrictAnswer(411, "MissingContentLength")
        }
        let words = (request.headers["authorization"] ?? "").split(separator: " ").map(String.init)
        let scope =
            words.count == 4 ? words[1].dropFirst("Credential=".count).dropLast().split(separator: "/").map(String.init) : []
        guard scope.count == 5, words[0] == "AWS4-HMAC-SHA256" else { return StrictAnswer(403, "AccessDenied") }
        let signed = words[2].dropFirst("SignedHeaders=".count).dropLast().split(separator: ";").map(String.init)
        let stamp = request.headers["x-amz-date"] ?? ""
        guard let time = Self.time(stamp), stamp.hasPrefix(scope[1]), scope[3] == "s3", scope[4] == "aws4_request" else {
            return StrictAnswer(403, "AccessDenied")
        }
        let must = request.headers.keys.filter { $0.hasPrefix("x-amz-") || $0 == "host" || $0 == "content-md5" }
        guard must.allSatisfy(signed.contains), signed == signed.sorted() else { return StrictAnswer(403, "AccessDenied") }
        guard let secret = state.secrets[scope[0]] else { return StrictAnswer(403, "InvalidAccessKeyId") }
        guard state.tokens[scope[0]] == request.headers["x-amz-security-token"] else {
            return StrictAnswer(400, "ExpiredToken")
        }
        guard scope[2] == state.region else {
            return StrictAnswer(400, "AuthorizationHeaderMalformed", "<Region>\(state.region)</Region>")
        }
        let difference = (self.now - time).nanoseconds
        guard difference.magnitude <= 900_000_000_000 else { return StrictAnswer(403, "RequestTimeTooSkewed") }
        let hash = request.headers["x-amz-content-sha256"] ?? ""
        let covered = Signer.Request(
            method: request.method, path: request.path,
            query: request.query.map { "\($0.name)=\($0.value)" }.sorted().joined(separator: "&"),
            headers: signed.map { ($0, request.headers[$0] ?? "") }, bodyHash: hash)
        let signer = Signer(credentials: Credentials(key: scope[0], secret: secret), region: scope[2])
        guard signer.authorization(covered, time: stamp) == request.headers["authorization"] else {
            return StrictAnswer(403, "SignatureDoesNotMatch")
        }
        if request.method != "GET", state.readOnlyKeys.contains(scope[0]) { return StrictAnswer(403, "AccessDenied") }
        let creates =
            request.method == "PUT" && request["uploadId"] == nil || request.method == "POST" && request["uploads"] != nil
        let encryption = request.headers.filter { $0.key.hasPrefix("x-amz-server-side-encryption") }
        guard encryption == (creates ? state.encryption : [:]) else {
            return creates ? StrictAnswer(403, "AccessDenied") : StrictAnswer(400, "InvalidArgument")
        }
        let hashes = BodyHashes(body)
        guard hashes.sha256 == hash else { return StrictAnswer(400, "XAmzContentSHA256Mismatch") }
        guard body.isEmpty || request.headers["content-md5"] == Base64.encode(hashes.md5) else {
            return StrictAnswer(400, "BadDigest")
        }
        return nil
    }

    /// Reads `20261122T230256Z`.
    private static func time(_ stamp: String) -> Timestamp? {
        let text = Array(stamp)
        guard text.count == 16 else { return nil }
        func part(_ range: Range<Int>) -> String { String(text[range]) }
        return Timestamp(
            rfc3339: "\(part(0..<4))-\(part(4..<6))-\(part(6..<11)):\(part(11..<13)):\(part(13..<16))")
    }

    // MARK: - Objects

    private static func tag(_ bytes: [UInt8]) -> String { "\"\(hexadecimal(BodyHashes(bytes).md5))\"" }

    /// An error where the condition of a request does not hold.
    private func condition(_ request: StrictRequest, _ key: String, _ state: State) -> StrictAnswer? {
        let isWrite = request.method != "GET"
        if state.conditions == .ignored { return nil }
        if state.conditions == .refused, isWrite, request.headers["if-none-match"] ?? request.headers["if-match"] != nil {
            return StrictAnswer(501, "NotImplemented")
        }
        if request.headers["if-none-match"] == "*", state.objects[key] != nil { return StrictAnswer(412, "PreconditionFailed") }
        guard let tag = request.headers["if-match"] else { return nil }
        guard let object = state.objects[key] else { return StrictAnswer(404, "NoSuchKey") }
        let expected = state.conditions == .unquoted && isWrite ? unquoted(Self.tag(object.bytes)) : Self.tag(object.bytes)
        return expected == tag ? nil : StrictAnswer(412, "PreconditionFailed")
    }

    private func put(_ request: StrictRequest, _ key: String, _ body: [UInt8], _ state: inout State) -> StrictAnswer {
        if let refusal = self.condition(request, key, state) { return refusal }
        if state.objects[key] != nil, !state.allowsOverwrites { return StrictAnswer(403, "RetentionPolicyNotMet") }
        if state.objects.keys.contains(where: { $0.hasPrefix("\(key)/") || key.hasPrefix("\($0)/") }) {
            state.complaints.append("\(key) is a directory and a file")
        }
        state.objects[key] = Object(bytes: body, modified: self.date(state))
        return StrictAnswer(headers: ["etag": Self.tag(body)])
    }

    private func get(_ request: StrictRequest, _ key: String, _ state: State) -> StrictAnswer {
        guard let object = state.objects[key] else { return StrictAnswer(404, "NoSuchKey") }
        if state.tags == .weak, request.headers["if-match"] != nil { return StrictAnswer(412, "PreconditionFailed") }
        if let refusal = self.condition(request, key, state) { return refusal }
        var response = StrictAnswer(headers: ["etag": Self.tag(object.bytes), "last-modified": httpDate(object.modified)])
        if state.tags == .weak { response.headers["etag"] = "W/\(Self.tag(object.bytes))" }
        guard let range = request.headers["range"] else {
            response.body = object.bytes
            return response
        }
        if state.tags == .hidden { response.headers["etag"] = nil }
        let numbers = range.dropFirst("bytes=".count).split(separator: "-").compactMap { Int($0) }
        guard numbers.count == 2, numbers[0] <= numbers[1] else { return StrictAnswer(400, "InvalidArgument") }
        guard numbers[0] < object.bytes.count else { return StrictAnswer(416, "InvalidRange") }
        let last = min(numbers[1], object.bytes.count - 1)
        response.status = 206
        response.headers["content-range"] = "bytes \(numbers[0])-\(last)/\(object.bytes.count)"
        response.body = Array(object.bytes[numbers[0]...last])
        return response
    }

    private func deleteObjects(_ body: [UInt8], _ state: inout State) -> StrictAnswer {
        guard state.supportsDeleteObjects else { return StrictAnswer(501, "NotImplemented") }
        let keys = XMLReader.read(body)?.all("Object").compactMap { $0["Key"] } ?? []
        guard (1...1000).contains(keys.count) else { return StrictAnswer(400, "MalformedXML") }
        let refused = keys.filter(state.protectedKeys.contains)
        for key in keys where !refused.contains(key) { state.objects[key] = nil }
        let errors = refused.map { "<Error><Key>\($0)</Key><Code>AccessDenied</Code></Error>" }
        return StrictAnswer(xml: "<DeleteResult>\(errors.joined())</DeleteResult>")
    }

    private func list(_ request: StrictRequest, _ state: State) -> StrictAnswer {
        let (prefix, after) = (request["prefix"] ?? "", request["continuation-token"] ?? request["start-after"] ?? "")
        // A folder that was asked for as one stands for all that is in it.
        let folds = request["delimiter"] == "/"
        let all = state.objects.keys.filter { $0.hasPrefix(prefix) }.map { name in
            let end = folds ? name.dropFirst(prefix.count).firstIndex(of: "/") : nil
            return end.map { String(name[...$0]) } ?? name
        }
        let names = Set(all).filter { after.isEmpty || $0 > after }.sorted()
        let page = names.prefix(state.page)
        let contents = page.map { name in
            guard let object = state.objects[name], !folds || !name.hasSuffix("/") || name == prefix else {
                return "<CommonPrefixes><Prefix>\(name)</Prefix></CommonPrefixes>"
            }
            return "<Contents><Key>\(name)</Key><LastModified>\(object.modified)</LastModified>"
                + "<ETag>\(Self.tag(object.bytes))</ETag><Size>\(object.bytes.count)</Size></Contents>"
        }
        let next = names.count > page.count ? "<NextContinuationToken>\(page.last ?? "")</NextContinuationToken>" : ""
        return StrictAnswer(
            xml:
                "<ListBucketResult xmlns=\"urn:list\"><IsTruncated>\(!next.isEmpty)</IsTruncated>"
                + next + contents.joined() + "</ListBucketResult>")
    }

    // MARK: - Uploads

    private func uploads(_ request: StrictRequest, _ state: State) -> StrictAnswer {
        let after = (request["key-marker"] ?? "", request["upload-id-marker"] ?? "")
        let byID = state.listsUploadsByID
        let uploads = state.uploads.map { (place: (byID ? "" : $0.value.key, $0.key), id: $0.key, upload: $0.value) }
            .filter { $0.upload.key.hasPrefix(request["prefix"] ?? "") && $0.place > after }
            .sorted { $0.place < $1.place }
        let page = uploads.prefix(state.page)
        let list = page.map { item in
            "<Upload><Key>\(item.upload.key)</Key><UploadId>\(item.id.dropLast())&amp;</UploadId>"
                + "<Initiated>\(item.upload.begun)</Initiated></Upload>"
        }
        var next = "<IsTruncated>\(uploads.count > page.count)</IsTruncated>"
        if uploads.count > page.count, let last = page.last {
            if !byID { next += "<NextKeyMarker>\(last.upload.key)</NextKeyMarker>" }
            next += "<NextUploadIdMarker>\(last.id.dropLast())&amp;</NextUploadIdMarker>"
        }
        return StrictAnswer(xml: "<ListMultipartUploadsResult>\(next)\(list.joined())</ListMultipartUploadsResult>")
    }

    private func upload(_ request: StrictRequest, _ body: [UInt8], _ id: String, _ state: inout State) -> StrictAnswer {
        let upload = state.uploads[id]!
        switch request.method {
        case "PUT":
            guard let number = request["partNumber"].flatMap({ Int($0) }), (1...10_000).contains(number) else {
                return StrictAnswer(400, "InvalidArgument")
            }
            state.uploads[id]?.parts[number] = body
            return StrictAnswer(headers: ["etag": Self.tag(body)])
        case "DELETE":
            state.uploads[id] = nil
            return StrictAnswer(204)
        case "POST":
            guard let list = XMLReader.read(body), list.name == "CompleteMultipartUpload" else {
                return StrictAnswer(400, "MalformedXML")
            }
            if let refusal = self.condition(request, upload.key, state) { return refusal }
            let parts = list.all("Part").map { (number: $0["PartNumber"].flatMap { Int($0) } ?? 0, tag: $0["ETag"] ?? "") }
            guard !parts.isEmpty, zip(parts, parts.dropFirst()).allSatisfy({ $0.number < $1.number }) else {
                return StrictAnswer(400, "InvalidPartOrder")
            }
            var bytes: [UInt8] = []
            for (index, part) in parts.enumerated() {
                guard let content = upload.parts[part.number], Self.tag(content) == part.tag else {
                    return StrictAnswer(400, "InvalidPart")
                }
                // Some stores want all but the last to be equal.
                guard index == parts.count - 1 ? content.count <= self.part : content.count == self.part else {
                    return StrictAnswer(400, "EntityTooSmall")
                }
                bytes += content
            }
            state.uploads[id] = nil
            state.objects[upload.key] = Object(bytes: bytes, modified: self.date(state))
            // As S3 does: the status is there before the end is known.
            return StrictAnswer(
                xml: "<CompleteMultipartUploadResult><ETag>\"\(hexadecimal(BodyHashes(bytes).md5))\"</ETag>"
                    + "</CompleteMultipartUploadResult>")
        default: return StrictAnswer(400, "InvalidRequest")
        }
    }
}
