"""An S3 bucket on loopback that delays every response, and counts requests and bytes."""

import bisect
import dataclasses
import http.server
import json
import os
import re
import shutil
import threading
import time
import urllib.parse
import uuid
from collections.abc import Callable
from pathlib import Path

PAGE_SIZE = 1000


@dataclasses.dataclass(frozen=True)
class Traffic:
    requests: int = 0
    uploaded: int = 0
    downloaded: int = 0

    def __add__(self, other: "Traffic") -> "Traffic":
        return Traffic(self.requests + other.requests, self.uploaded + other.uploaded, self.downloaded + other.downloaded)

    def __sub__(self, other: "Traffic") -> "Traffic":
        return Traffic(self.requests - other.requests, self.uploaded - other.uploaded, self.downloaded - other.downloaded)


@dataclasses.dataclass(frozen=True)
class StoredObject:
    size: int
    etag: str
    modified: float
    # Its element in a listing. It is prepared once, so that the server takes little CPU time from the program under test.
    listed: str


class Bucket(http.server.ThreadingHTTPServer):
    """Keeps each object as a file below `objects`, so that the same data can be read as a directory store."""

    request_queue_size = 256

    def __init__(self, root: Path, latency: float, verbose: bool) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects = root / "bucket"
        self.uploads = root / "uploads"
        self.objects.mkdir()
        self.uploads.mkdir()
        self.latency = latency
        self.log = (root / "requests.log").open("w", buffering=1) if verbose else None
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lock = threading.RLock()
        self.keys: list[str] = []
        self.index: dict[str, StoredObject] = {}
        self.traffic = Traffic()
        # The highest Raft index in any time mark that was uploaded. Time marks are readable in an encrypted store too.
        self.archived_index = 0
        # The last WAL piece that was requested and not found. A warm replica polls the one after the end of the archive.
        self.awaited_piece = ""
        # Called with the key of each object that is about to appear.
        self.before_publish: Callable[[str], None] = lambda key: None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: object, client_address: object) -> None:
        """Clients close connections in the middle of a response when they cancel a download."""

    def count(self, traffic: Traffic) -> None:
        with self.lock:
            self.traffic += traffic

    def rescan(self) -> None:
        """Reads the directory again after its files were changed directly."""
        with self.lock:
            paths = [Path(folder, name) for folder, _, names in os.walk(self.objects) for name in names]
            self.keys = sorted(str(path.relative_to(self.objects)) for path in paths)
            self.index = {key: self.describe(key) for key in self.keys}

    def describe(self, key: str) -> StoredObject:
        info = (self.objects / key).stat()
        etag = f'"{info.st_mtime_ns:016x}{info.st_size:016x}"'
        modified = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(info.st_mtime))
        listed = (
            f"<Contents><Key>{key}</Key><LastModified>{modified}</LastModified><ETag>&quot;{etag[1:-1]}&quot;</ETag>"
            f"<Size>{info.st_size}</Size><StorageClass>STANDARD</StorageClass></Contents>"
        )
        return StoredObject(info.st_size, etag, info.st_mtime, listed)

    def publish(self, draft: Path, key: str) -> StoredObject:
        with self.lock:
            self.before_publish(key)
            (self.objects / key).parent.mkdir(parents=True, exist_ok=True)
            draft.rename(self.objects / key)
            if key not in self.index:
                bisect.insort(self.keys, key)
            self.index[key] = self.describe(key)
            return self.index[key]

    def delete(self, key: str) -> None:
        with self.lock:
            if self.index.pop(key, None) is None:
                return
            del self.keys[bisect.bisect_left(self.keys, key)]
            path = self.objects / key
            path.unlink()
            if path.parent.suffix == ".open" and not any(path.parent.iterdir()):
                path.parent.rmdir()

    def note_time_marks(self, key: str, body: bytes) -> None:
        if ".wal.open/" in key:
            start = body.index(b"\n") + 1
            header = json.loads(body[:start])
            start += header["logBytes"]
            body = body[start : start + header["timesBytes"]]
        elif not key.endswith(".wal.times"):
            return
        with self.lock:
            self.archived_index = max([self.archived_index, *(int(line.split()[0]) for line in body.splitlines())])

    def list_page(self, query: dict[str, str]) -> str:
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter", "")
        after = query.get("continuation-token", query.get("start-after", ""))
        limit = min(PAGE_SIZE, int(query.get("max-keys", PAGE_SIZE)))
        rows: list[str] = []
        with self.lock:
            position = max(bisect.bisect_left(self.keys, prefix), bisect.bisect_right(self.keys, after))
            while position < len(self.keys) and (key := self.keys[position]).startswith(prefix):
                if len(rows) == limit:
                    token = f"<NextContinuationToken>{self.keys[position - 1]}</NextContinuationToken>"
                    return f"<ListBucketResult><IsTruncated>true</IsTruncated>{token}{''.join(rows)}</ListBucketResult>"
                if delimiter and (end := key.find(delimiter, len(prefix)) + 1):
                    rows.append(f"<CommonPrefixes><Prefix>{key[:end]}</Prefix></CommonPrefixes>")
                    position = bisect.bisect_left(self.keys, key[:end] + "\U0010ffff")
                else:
                    rows.append(self.index[key].listed)
                    position += 1
        return f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(rows)}</ListBucketResult>"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Bucket

    def log_message(self, format: str, *arguments: object) -> None:
        if self.server.log:
            print(f"{time.time():.3f}", format % arguments, self.headers.get("range", ""), file=self.server.log)

    def respond(self, status: int, body: str = "", headers: dict[str, str] | None = None) -> None:
        if status == 404 and ".wal.open/" in self.path:
            self.server.awaited_piece = self.path
        self.send_response(status)
        for name, value in {"Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body.encode())

    def fail(self, status: int, code: str) -> None:
        self.respond(status, f"<Error><Code>{code}</Code></Error>")

    def serve(self) -> None:
        bucket, url = self.server, urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        key = urllib.parse.unquote(url.path)[1:].partition("/")[2]
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        bucket.count(Traffic(requests=1, uploaded=len(body)))
        time.sleep(bucket.latency)
        if "delete" in query:
            for name in re.findall("<Key>(.*?)</Key>", body.decode()):
                bucket.delete(name)
            self.respond(200, "<DeleteResult/>")
        elif not key:
            self.respond(200, "<ListMultipartUploadsResult/>" if "uploads" in query else bucket.list_page(query))
        elif "uploads" in query or "uploadId" in query:
            self.serve_multipart(key, query, body)
        elif self.command == "DELETE":
            bucket.delete(key)
            self.respond(204)
        elif self.command == "PUT":
            draft = bucket.uploads / str(uuid.uuid4())
            draft.write_bytes(body)
            if stored := self.store(draft, key):
                bucket.note_time_marks(key, body)
                self.respond(200, headers={"ETag": stored.etag})
        else:
            self.send_object(key)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def serve_multipart(self, key: str, query: dict[str, str], body: bytes) -> None:
        folder = self.server.uploads / query.get("uploadId", str(uuid.uuid4()))
        if "uploads" in query:
            folder.mkdir()
            upload = f"<UploadId>{folder.name}</UploadId>"
            self.respond(200, f"<InitiateMultipartUploadResult>{upload}</InitiateMultipartUploadResult>")
        elif "partNumber" in query:
            (folder / query["partNumber"].zfill(5)).write_bytes(body)
            self.respond(200, headers={"ETag": f'"{uuid.uuid4().hex}"'})
        elif self.command == "DELETE":
            shutil.rmtree(folder, ignore_errors=True)
            self.respond(204)
        else:
            draft = folder.with_suffix(".whole")
            with draft.open("wb") as whole:
                for part in sorted(folder.iterdir()):
                    whole.write(part.read_bytes())
                    part.unlink()
            folder.rmdir()
            if stored := self.store(draft, key):
                self.respond(200, f"<CompleteMultipartUploadResult><ETag>{stored.etag}</ETag></CompleteMultipartUploadResult>")

    def meets_conditions(self, stored: StoredObject | None) -> bool:
        expected = self.headers.get("if-match")
        if expected and (not stored or expected.strip('"') != stored.etag.strip('"')):
            return False
        return not (stored and self.headers.get("if-none-match"))

    def store(self, draft: Path, key: str) -> StoredObject | None:
        """Returns None if a condition of the request does not hold, and has then responded."""
        with self.server.lock:
            if self.meets_conditions(self.server.index.get(key)):
                return self.server.publish(draft, key)
        draft.unlink()
        self.fail(412, "PreconditionFailed")
        return None

    def send_object(self, key: str) -> None:
        with self.server.lock:
            stored = self.server.index.get(key)
            file = (self.server.objects / key).open("rb") if stored else None
        if not stored or not file:
            return self.fail(404, "NoSuchKey")
        with file:
            if not self.meets_conditions(stored):
                return self.fail(412, "PreconditionFailed")
            headers = {"ETag": stored.etag, "Last-Modified": self.date_time_string(int(stored.modified))}
            first, last = 0, stored.size - 1
            if span := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("range", "")):
                first, last = int(span[1]), min(last, int(span[2]))
                if first > last:
                    return self.fail(416, "InvalidRange")
                headers["Content-Range"] = f"bytes {first}-{last}/{stored.size}"
            self.respond(206 if span else 200, headers={**headers, "Content-Length": str(last + 1 - first)})
            if self.command == "GET" and stored.size:
                self.server.count(Traffic(downloaded=self.connection.sendfile(file, first, last + 1 - first)))
