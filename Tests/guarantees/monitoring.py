"""What watches the controllers: a dead man's switch for heartbeats, and the shipped alerts, which promtool evaluates."""

from __future__ import annotations

import contextlib
import http.client
import http.server
import json
import re
import subprocess
import threading
import time
from dataclasses import dataclass

from .hosts import GATEWAY, SHARED, Host
from .support import REPOSITORY, SetupError

RULES = REPOSITORY / "manifests/alerts.yaml"
HEARTBEAT_PORT, METRICS_PORT = 7000, 7303
#: Minutes within which an alert must fire. The metrics stay as they were scraped for that long.
HORIZON = 15
#: Minutes of the horizon for which a series that has ended is still there.
HISTORY = 2


class HeartbeatReceiver:
    def __init__(self) -> None:
        #: When each URL's path was last requested, by `time.monotonic()`.
        self.received_at: dict[str, float] = {}
        #: The same, by path and sender's address. Protected hosts share a URL.
        self.received_from: dict[tuple[str, str], float] = {}
        received_at, received_from = self.received_at, self.received_from

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                label = self.path.lstrip("/")
                received_at[label] = received_from[label, self.client_address[0]] = time.monotonic()
                self.send_response(204)
                self.end_headers()

            def log_message(self, format: str, *args: object) -> None:
                pass

        server = http.server.ThreadingHTTPServer(("0.0.0.0", HEARTBEAT_PORT), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    @staticmethod
    def url_file(label: str) -> str:
        path = SHARED / "secrets" / f"heartbeat-{label}"
        path.write_text(f"http://{GATEWAY}:{HEARTBEAT_PORT}/{label}\n")
        return str(path)


@dataclass(frozen=True)
class Alert:
    name: str
    #: Empty if it concerns no single cluster.
    cluster: str
    severity: str


class Prometheus:
    """One server that scrapes every controller."""

    def __init__(self) -> None:
        self._used_metrics = set(re.findall(r"\b(?:quorate|etcd)_[a-z_]+", RULES.read_text()))
        self._last_scrapes: dict[str, dict[str, float]] = {}
        #: By host, the last value of each series that says whether a cluster may disappear, also if that series has ended.
        self._monitored: dict[str, dict[str, float]] = {}

    def scrape(self, host: Host) -> bool:
        """Returns whether the controller responded."""
        if host.service("run"):
            with contextlib.suppress(OSError, http.client.HTTPException):
                with contextlib.closing(http.client.HTTPConnection(host.address, METRICS_PORT, timeout=20)) as connection:
                    connection.request("GET", "/metrics")
                    lines = connection.getresponse().read().decode().splitlines()
                samples = (line.rsplit(None, 1) for line in lines if re.split(r"[{ ]", line)[0] in self._used_metrics)
                self._last_scrapes[host.name] = scraped = {name: float(value) for name, value in samples}
                self._monitored.setdefault(host.name, {}).update(
                    {name: value for name, value in scraped.items() if name.startswith("quorate_cluster_monitored{")}
                )
                return True
        return False

    def firing(self, controllers: list[Host]) -> set[Alert]:
        """The alerts that will fire if nothing changes."""
        series = []
        for host in controllers:
            is_up = self.scrape(host)
            labels = f'job="quorate",instance="{host.name}"'
            outage = "" if is_up else f" 0+0x{HORIZON}"
            series.append({"series": f"up{{{labels}}}", "values": f"1+0x{HORIZON if is_up else HISTORY}{outage}"})
            scraped = self._last_scrapes.get(host.name, {})
            for name, value in (self._monitored.get(host.name, {}) | scraped).items():
                duration = str(HORIZON) if is_up and name in scraped else f"{HISTORY} stale"
                labelled = f"{name[:-1]},{labels}}}" if name.endswith("}") else f"{name}{{{labels}}}"
                series.append({"series": labelled, "values": f"{value:f}+0x{duration}"})
        # promtool prints what it got when that is not what a test expects.
        question = {"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{HORIZON}m", "exp_samples": []}
        test = {"interval": "1m", "input_series": series, "promql_expr_test": [question]}
        path = SHARED / "scratch/alerts.json"
        path.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": [test]}))
        done = subprocess.run(
            [REPOSITORY / ".tools/bin/promtool", "test", "rules", path], capture_output=True, check=False, text=True
        )
        _, has_result, result = (done.stdout + done.stderr).partition("got:")
        if done.returncode and not has_result:
            raise SetupError(f"promtool: {done.stdout}{done.stderr}")
        samples = [dict(re.findall(r'(\w+)="([^"]*)"', sample)) for sample in re.findall(r"\{[^}]*\}", result)]
        return {Alert(labels["alertname"], labels.get("cluster", ""), labels["severity"]) for labels in samples}
