"""A place to make one trouble in: a controller, an etcd cluster and a Prometheus with the project's own alerts.

It stands in namespaces of its own, which `__main__.py` made: ports, packet filters and mounts are this trouble's alone, and all
processes end with it.
"""

import base64
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
API = "http://127.0.0.1:7301"
METRICS = "127.0.0.1:7303"
PROMETHEUS = "http://127.0.0.1:9090"
CLUSTERS = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters"


class Failure(Exception):
    """What a trouble needs did not come about."""


class Stage:
    def __init__(self, engine, directory, quorate, tools):
        self.engine = engine
        self.directory = pathlib.Path(directory)
        self.quorate_path = quorate
        self.tools = pathlib.Path(tools)
        self.environment = {
            "PATH": os.environ.get("PATH", "/usr/bin:/bin"), "HOME": str(self.directory), "NO_COLOR": "1",
            "XDG_RUNTIME_DIR": str(self.directory / "run"), "QUORATE_SERVER": API, "ETCDCTL_API": "3",
        }
        self.ended = threading.Event()
        self.controller = None

    # Specs

    def spec(self, **fields):
        """The spec of a cluster of three members, with fields of one's own in place of those here."""
        engine = {"type": "Native", "version": "3.5"}
        if self.engine == "etcd":
            engine = {"type": "Etcd", "version": "3.5", "binaryDirectory": str(self.tools)}
        spec = {
            "replicas": 3, "engine": engine,
            "runtime": {"process": {"dataDirectory": str(self.directory / "data")}},
            "recovery": {"quorumLoss": {"mode": "Manual"}},
        }
        spec.update(fields)
        return spec

    def write(self, spec, name="orders"):
        """Writes a spec that the controller follows; JSON is YAML too."""
        text = json.dumps({
            "apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": name}, "spec": spec,
        }, indent=2)
        scratch = self.directory / f"{name}.new"
        scratch.write_text(text)
        scratch.rename(self.directory / "specs" / f"{name}.yaml")

    # Processes

    def start(self, spec, volume="16g"):
        """Starts the controller, the cluster and Prometheus, and returns once all members are ready.

        Members' data is on a volume of its own: what others write on this machine says nothing of this cluster.
        """
        for name in ("run", "specs", "data", "backups", "prometheus"):
            (self.directory / name).mkdir(exist_ok=True)
        self.run("mount", "-t", "tmpfs", "-o", f"size={volume}", "tmpfs", self.directory / "data")
        self.write(spec)
        self.start_controller()
        self.await_cluster("all members are ready", lambda it: self.is_settled(it, spec["replicas"]))
        self.start_prometheus()

    def start_controller(self):
        self.controller = self.run_beside(
            "controller", self.quorate_path, "run", "specs", "--data-dir", "controller", "--listen", API[7:],
            "--metrics-listen", METRICS)

    def start_prometheus(self):
        """Asks the controller and the members, as docs/guides/monitoring.md says."""
        members = [it["endpoint"].split("//")[1] for it in self.cluster()["status"]["members"]]
        (self.directory / "prometheus.yaml").write_text(json.dumps({
            "global": {"scrape_interval": "15s", "evaluation_interval": "15s"},
            "rule_files": [str(ROOT / "manifests" / "alerts.yaml")],
            "scrape_configs": [
                {"job_name": "quorate", "static_configs": [{"targets": [METRICS]}]},
                {"job_name": "etcd", "static_configs": [
                    {"targets": members, "labels": {"namespace": "default", "cluster": "orders"}}]},
            ],
        }))
        self.run_beside(
            "prometheus", "prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=prometheus",
            f"--web.listen-address={PROMETHEUS[7:]}")
        self.wait("Prometheus answers", lambda: self.fetch(PROMETHEUS + "/-/ready") is not None, 60)

    def run_beside(self, name, *words):
        """Starts a program that runs until it is ended, with its output in NAME.log."""
        log = open(self.directory / f"{name}.log", "ab")
        return subprocess.Popen(
            [str(word) for word in words], cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL, stdout=log,
            stderr=log, start_new_session=True)

    def run(self, *words, check=True, timeout=120, text=None):
        """Runs a program to its end, and returns what it printed."""
        done = subprocess.run(
            [str(word) for word in words], cwd=self.directory, env=self.environment, input=text, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, check=False)
        if check and done.returncode != 0:
            raise Failure(f"{' '.join(map(str, words))[:200]} ended with {done.returncode}: {done.stdout[-2000:]}")
        return done.stdout

    def quorate(self, *words, **options):
        return self.run(self.quorate_path, *words, **options)

    def etcdctl(self, *words, member=None, **options):
        """Asks all members, or one by its name."""
        endpoints = [member["endpoint"]] if member else [it["endpoint"] for it in self.members()]
        return self.run(self.tools / "etcdctl", f"--endpoints={','.join(endpoints)}", *words, **options)

    def beside(self, job):
        """Has a function called again and again until the trouble ends. What it throws is passed over: members are down."""
        def loop():
            while not self.ended.is_set():
                try:
                    job()
                except (Failure, subprocess.TimeoutExpired, OSError):
                    time.sleep(0.5)
        threading.Thread(target=loop, daemon=True).start()

    def write_keys(self, every=0.1, size=100):
        """A client that puts a key now and then, through the gateway of whichever member answers: `every` in seconds."""
        count = 0

        def put():
            nonlocal count
            count += 1
            self.put(f"light/{count % 1000}", "x" * size)
            time.sleep(every)
        self.beside(put)

    def put(self, key, value, member=None):
        """One put over HTTP, quicker than a process for each."""
        return self.ask("kv/put", {"key": self.encode(key), "value": self.encode(value)}, member)

    def ask(self, method, words, member=None):
        """Asks the gateway of a member, or of whichever answers: `kv/range`."""
        endpoints = [member["endpoint"]] if member else self.known_endpoints
        fault = None
        for endpoint in endpoints:
            try:
                request = urllib.request.Request(f"{endpoint}/v3/{method}", json.dumps(words).encode())
                with urllib.request.urlopen(request, timeout=30) as answer:
                    return json.load(answer)
            except (OSError, http.client.HTTPException) as error:
                fault = error
        raise Failure(f"no member took {method}: {fault}")

    @staticmethod
    def encode(text):
        """A key or value as the gateway has it."""
        return base64.b64encode(text.encode()).decode()

    # What is there

    def fetch(self, url):
        """What a GET answers; None when nobody does."""
        try:
            with urllib.request.urlopen(url, timeout=10) as answer:
                return answer.read().decode()
        except (OSError, http.client.HTTPException):
            return None

    def cluster(self, name="orders"):
        text = self.fetch(f"{API}{CLUSTERS}/{name}")
        found = json.loads(text) if text else None
        if found:
            members = found.get("status", {}).get("members", [])
            self.known_endpoints = [it["endpoint"] for it in members if it.get("endpoint")] or self.known_endpoints
        return found

    known_endpoints = []

    def members(self):
        found = self.cluster()
        return found["status"]["members"] if found else []

    def leader(self):
        found = self.cluster()
        return next(it for it in found["status"]["members"] if it["name"] == found["status"]["leader"])

    def follower(self):
        found = self.cluster()
        return next(it for it in found["status"]["members"] if it["name"] != found["status"]["leader"])

    def data(self, member):
        """A member's data directory."""
        return self.directory / "data" / member["name"]

    def figure(self, member, name):
        """One number of a member's own metrics."""
        lines = (self.fetch(member["endpoint"] + "/metrics") or "").splitlines()
        return next((float(line.split()[-1]) for line in lines if line.split(" ")[0] == name), None)

    def condition(self, kind):
        found = self.cluster()
        conditions = found["status"].get("conditions", []) if found else []
        return next((it for it in conditions if it["type"] == kind), None)

    # The condition that was asked for, as it was last seen while it held.
    remembered = None

    def remember(self, kind, status):
        """Looks for a condition from now on: a trouble that Quorate mends may be over before somebody asks."""
        def look():
            condition = self.condition(kind)
            if condition and condition["status"] == status:
                self.remembered = condition
            time.sleep(1)
        if status:
            self.beside(look)

    def keep_logs(self):
        """Copies members' logs to where they are still there when this place is not."""
        for log in (self.directory / "data").glob("*/etcd.log"):
            shutil.copy(log, self.directory / f"{log.parent.name}.log")

    @staticmethod
    def is_settled(cluster, replicas):
        status = cluster.get("status", {})
        members = status.get("members", [])
        return (
            status.get("phase") == "Running" and not status.get("operation") and len(members) == replicas
            and all(it["state"] == "Ready" for it in members))

    def await_cluster(self, what, holds, limit=120):
        def look():
            found = self.cluster()
            return found if found and holds(found) else None
        return self.wait(what, look, limit)

    def wait(self, what, holds, limit):
        """Waits until a function returns something that is true, and returns that."""
        end = time.monotonic() + limit
        while time.monotonic() < end:
            found = holds()
            if found:
                return found
            time.sleep(0.5)
        raise Failure(f"not within {limit} s: {what}")

    def query(self, expression):
        """What Prometheus answers: a list of labels and values."""
        text = self.fetch(f"{PROMETHEUS}/api/v1/query?query={urllib.parse.quote(expression)}")
        if not text:
            return []
        return [(it["metric"], float(it["value"][1])) for it in json.loads(text)["data"]["result"]]

    def fired(self):
        """The names of all alerts that fired since the beginning."""
        found = self.query('count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[3h]))')
        return sorted(labels["alertname"] for labels, _ in found)

    def pending(self):
        """The names of alerts that fire soon, if what they tell of lasts: it has for a minute."""
        found = self.query('count by (alertname) (count_over_time(ALERTS{alertstate="pending"}[1m]) >= 4)')
        return sorted(labels["alertname"] for labels, _ in found)

    # Means to make troubles with

    def slow_calls(self, member, paths, seconds):
        """Has each fdatasync and fsync of some files take longer, by strace."""
        words = ["strace", "-f", "-qq", "-o", "/dev/null", "-p", str(member["pid"]), "-e", "trace=fdatasync,fsync"]
        for path in paths:
            words += ["-P", str(path)]
        return self.run_beside(
            f"strace-{member['name']}", *words, "-e", f"inject=fdatasync,fsync:delay_exit={int(seconds * 1_000_000)}")

    def drop(self, port, share=1.0, chain="INPUT"):
        """Loses packets to a port of this place: a share of them."""
        words = ["iptables", "-A", chain, "-p", "tcp", "--dport", str(port)]
        if share < 1:
            words += ["-m", "statistic", "--mode", "random", "--probability", str(share)]
        self.run(*words, "-j", "DROP")

    def delay(self, ports, seconds):
        """Has all that goes to some ports and back take longer: it goes through `delay.py`. Connections from before end."""
        relay = 7399
        self.run_beside(
            "delay", sys.executable, pathlib.Path(__file__).parent / "delay.py", relay, int(seconds * 1000))
        for port in ports:
            to_port = ["-p", "tcp", "--dport", port, "-m", "mark", "!", "--mark", "7", "-j"]
            self.run("iptables", "-t", "nat", "-A", "OUTPUT", *to_port, "REDIRECT", "--to-ports", relay)
            self.run("iptables", "-A", "OUTPUT", *to_port, "REJECT", "--reject-with", "tcp-reset")

    @staticmethod
    def pause(pid, seconds):
        """Stops a process for some time: it keeps its sockets, and answers nobody."""
        os.kill(pid, signal.SIGSTOP)
        time.sleep(seconds)
        os.kill(pid, signal.SIGCONT)
