"""Backup stores as their administrator sees them: directories on a file server, a bucket, and a mirror."""

from __future__ import annotations

import contextlib
import http.client
import os
import shutil
import subprocess
import threading
import time
import urllib.parse
from abc import ABC, abstractmethod
from pathlib import Path
from xml.etree import ElementTree

from .hosts import GATEWAY, SHARED, system
from .plan import Json
from .support import SetupError, parse_time, wait_for

S3_PORT = 8333
#: What a command needs in order to find the bucket without a spec.
S3_FLAGS = ("--s3-endpoint", f"http://{GATEWAY}:{S3_PORT}")


def source_flags(location: str) -> list[str]:
    """A location, with the flags that it needs."""
    return [location, *(S3_FLAGS if location.startswith("s3:") else ())]


class Store(ABC):
    def __init__(self, name: str) -> None:
        self.name = name
        #: Whether a mishap keeps hosts from reading the store's files.
        self.is_away = False
        #: The store whose volume is mounted at this one's path while it is away, if there is one.
        self.stand_in: Store | None = None
        #: When a mishap last began or ended here, by `time.monotonic()`.
        self.disturbed_at: float | None = None
        #: How often a mishap has removed files.
        self.losses = 0

    @abstractmethod
    def spec(self) -> Json:
        """The value of `spec.backup.store`."""

    @abstractmethod
    def location(self, prefix: str) -> str:
        """What offline commands call the store. `prefix` is the cluster's NAMESPACE/NAME."""

    @abstractmethod
    def files(self) -> dict[str, tuple[float, int]]:
        """The modification time and size of each file, by relative path."""

    @abstractmethod
    def read(self, name: str) -> bytes: ...

    @abstractmethod
    def remove(self, name: str) -> None: ...

    @abstractmethod
    def take_down(self) -> None:
        """Makes every request fail."""

    @abstractmethod
    def bring_back(self) -> None: ...

    @property
    def can_be_audited(self) -> bool:
        """Whether `location` leads to the files that the controller's claims are about."""
        return not self.is_away

    def empty(self) -> None:
        for name in self.files():
            self.remove(name)


class Directory(Store):
    """A volume of a file server, which every host has mounted at the same path."""

    CAPACITY = "16g"

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.volume, self.mount_point = SHARED / "volumes" / name, SHARED / "stores" / name
        self.is_down = False
        self._aged_until = 0.0
        for path in (self.volume, self.mount_point):
            path.mkdir()
        system("mount", "-n", "--make-private", "-t", "tmpfs", "-o", f"size={self.CAPACITY},mode=755", "tmpfs", self.volume)
        self.mount(self)

    def spec(self) -> Json:
        return {"directory": {"path": str(self.mount_point)}}

    def location(self, prefix: str) -> str:
        return str(self.volume if self.is_down else self.mount_point)

    def files(self) -> dict[str, tuple[float, int]]:
        found = {}
        for folder, _, names in os.walk(self.volume):
            for path in (Path(folder, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    status = path.stat()
                    found[str(path.relative_to(self.volume))] = (status.st_mtime, status.st_size)
        return found

    def read(self, name: str) -> bytes:
        return (self.volume / name).read_bytes()

    def remove(self, name: str) -> None:
        (self.volume / name).unlink(missing_ok=True)

    def empty(self) -> None:
        super().empty()
        for path in self.volume.iterdir():
            shutil.rmtree(path, ignore_errors=True)

    @property
    def can_be_audited(self) -> bool:
        return self.is_down or not self.is_away

    def mount(self, other: Directory) -> None:
        """Mounts a store's volume at this store's path."""
        self.mount_point.mkdir(exist_ok=True)
        system("mount", "-n", "--bind", other.volume, self.mount_point)

    def unmount(self) -> None:
        """Leaves the empty mount point. What is written there is hidden by the next mount."""
        while subprocess.run(["umount", "-n", "--lazy", self.mount_point], capture_output=True, check=False).returncode == 0:
            pass

    def remove_path(self) -> None:
        """Leaves nothing at the path, as if the store were below the mount point of a volume that is not mounted."""
        self.unmount()
        shutil.rmtree(self.mount_point, ignore_errors=True)

    def take_down(self) -> None:
        # Like a network file system without its server, a FUSE mount without a daemon fails every call.
        self.unmount()
        self.mount_point.mkdir(exist_ok=True)
        self.is_down = True
        with open("/dev/fuse", "r+b", buffering=0) as device:
            options = f"fd={device.fileno()},rootmode=40000,user_id=0,group_id=0,allow_other"
            words = ["mount", "-n", "-i", "-t", "fuse", "-o", options, "down", str(self.mount_point)]
            subprocess.run(words, pass_fds=[device.fileno()], check=True)

    def bring_back(self) -> None:
        self.unmount()
        self.is_down = False
        self.mount(self)

    def set_full(self, is_full: bool) -> None:
        size = str(shutil.disk_usage(self.volume).used + 4096) if is_full else self.CAPACITY
        system("mount", "-n", "-o", f"remount,size={size}", self.volume)

    def age(self, offset: float) -> None:
        """Before a jump of the clock: dates the files of the ending period by that period's clock."""
        for name, (modified, _) in self.files().items():
            if modified > self._aged_until:
                with contextlib.suppress(FileNotFoundError):
                    os.utime(self.volume / name, (modified + offset, modified + offset))
        self._aged_until = time.time()


class Mirror(Directory):
    """Follows another store as bucket replication does: late, file by file, and without passing on deletions."""

    def __init__(self, name: str, source: Store, lag: float = 3) -> None:
        super().__init__(name)
        self.source = source
        self._copied: dict[str, tuple[float, int]] = {}
        threading.Thread(target=self._follow, args=(lag,), daemon=True).start()

    def _follow(self, lag: float) -> None:
        while True:
            time.sleep(lag)
            if self.source.is_away or self.is_away:
                continue
            with contextlib.suppress(OSError):
                for name, version in sorted(self.source.files().items(), key=lambda item: item[1]):
                    if self._copied.get(name) != version and not name.endswith(".tmp"):
                        self._copy(name)
                        self._copied[name] = version

    def _copy(self, name: str) -> None:
        # A bucket has a prefix for each cluster, which a directory lacks.
        target = self.volume / (name.split("/", 2)[-1] if isinstance(self.source, Bucket) else name)
        if isinstance(self.source, Bucket) and name.split("/")[1] != "orders":
            return
        contents = self.source.read(name)
        target.parent.mkdir(parents=True, exist_ok=True)
        (self.volume / ".incoming").write_bytes(contents)
        (self.volume / ".incoming").rename(target)


class Bucket(Store):
    """A bucket of a SeaweedFS server that only this run can reach, so it checks no signatures."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        directory = SHARED / "volumes" / name
        directory.mkdir()
        flags = f"""server -dir {directory} -ip 127.0.0.1 -ip.bind 0.0.0.0 -filer -s3 -s3.port {S3_PORT} -s3.port.iceberg 0
            -s3.port.lance 0 -master.telemetry=false -master.volumeSizeLimitMB 64 -volume.max 100"""
        with (SHARED / "logs/s3.log").open("wb") as log:
            # Its sockets in /tmp have the same names in every run.
            words = ["unshare", "--mount", "sh", "-c", 'mount -n -t tmpfs tmpfs /tmp && exec "$@"', "sh", f"{SHARED}/bin/weed"]
            subprocess.Popen([*words, *flags.split()], cwd=directory, env={"PATH": os.environ["PATH"]}, stdout=log, stderr=log)
        if not wait_for(self._accepts_writes, 180):
            raise SetupError("the S3 server does not start")

    def _accepts_writes(self) -> bool:
        with contextlib.suppress(OSError):
            self._request("PUT", "")
        with contextlib.suppress(OSError):
            self._request("PUT", "/probe", b"probe")
            self.remove("probe")
            return True
        return False

    def _request(self, method: str, path: str, body: bytes = b"") -> bytes:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", S3_PORT, timeout=60)) as connection:
            try:
                connection.request(method, f"/backups-{self.name}{path}", body)
                response = connection.getresponse()
                contents = response.read()
            except http.client.HTTPException as error:
                raise OSError(str(error)) from error
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status}")
        return contents

    def spec(self) -> Json:
        return {"s3": {"bucket": f"backups-{self.name}", "endpoint": S3_FLAGS[1]}}

    def location(self, prefix: str) -> str:
        return f"s3://backups-{self.name}/{prefix}"

    def files(self) -> dict[str, tuple[float, int]]:
        found = {}
        query = {"list-type": "2"}
        while True:
            page = ElementTree.fromstring(self._request("GET", "?" + urllib.parse.urlencode(query)))
            for item in page.findall("{*}Contents"):
                key, modified, size = (item.findtext(f"{{*}}{name}", "") for name in ("Key", "LastModified", "Size"))
                if not key.endswith("/"):
                    found[key] = (parse_time(modified), int(size))
            if not (token := page.findtext("{*}NextContinuationToken")):
                return found
            query["continuation-token"] = token

    def read(self, name: str) -> bytes:
        return self._request("GET", "/" + urllib.parse.quote(name))

    def remove(self, name: str) -> None:
        self._request("DELETE", "/" + urllib.parse.quote(name))

    def _route(self, verb: str) -> None:
        # Only the hosts lose the server's responses. The test reaches it over loopback.
        system("ip", "rule", verb, "to", "10.0.0.0/24", "ipproto", "tcp", "sport", str(S3_PORT), "blackhole")

    def take_down(self) -> None:
        self._route("add")

    def bring_back(self) -> None:
        self._route("delete")
