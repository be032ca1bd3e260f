"""Makes troubles on purpose, and says which condition and which alerts came of each. See `scripts/checks/troubles --help`."""

import argparse
import concurrent.futures
import json
import math
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import cluster  # noqa: F401  (adds its troubles to the list)
import load  # noqa: F401
from made import ALL
from stage import Failure, Stage

ENGINES = ("native", "etcd")


def play(name, engine, directory, quorate, tools):
    """Makes one trouble, in namespaces that nobody else is in, and says in a line of JSON what came of it."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    trouble = ALL[name]
    stage = Stage(engine, directory, quorate, tools)
    try:
        trouble.make(stage)
        made = time.monotonic()
        stage.remember(trouble.name, trouble.status)
        if trouble.alert:
            stage.wait(f"{trouble.alert} fires", lambda: trouble.alert in stage.fired(), trouble.limit)
        else:
            time.sleep(trouble.limit)
        took = time.monotonic() - made
        # What it draws after it has begun by then, though rules wait for up to 15 minutes.
        time.sleep(60)
        fired, pending = ([name for name in names if name not in trouble.also] for names in (stage.fired(), stage.pending()))
    except Failure as failure:
        raise Failure(f"{failure}; alerts that fired: {', '.join(stage.fired()) or 'none'}") from failure
    finally:
        stage.ended.set()
        stage.keep_logs()
    condition = stage.remembered or (stage.condition(trouble.name) if trouble.status else None)
    faults = []
    if fired != ([trouble.alert] if trouble.alert else []):
        faults.append(f"these alerts fired: {', '.join(fired) or 'none'}")
    if pending:
        faults.append(f"these would fire soon: {', '.join(pending)}")
    if trouble.status and (not condition or condition["status"] != trouble.status):
        faults.append(f"the condition is {condition}")
    print("row " + json.dumps({
        "minutes": took / 60 if trouble.alert else None, "message": condition["message"] if condition else "", "faults": faults,
    }), flush=True)
    return 1 if faults else 0


def play_apart(name, engine, options):
    """Plays one in a process with namespaces of its own, and returns its row. All that runs in them ends with it."""
    directory = tempfile.mkdtemp(prefix=f"quorate-trouble-{name}-", dir=options.directory)
    # It ends with this program, whatever ends that.
    words = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
    if os.getuid() != 0:
        words += ["--user", "--map-root-user"]
    words += [
        sys.executable, str(pathlib.Path(__file__).parent), "--inside", directory, "--engine", engine,
        "--quorate", options.quorate, "--tools", options.tools, name,
    ]
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    rows = [json.loads(line[4:]) for line in done.stdout.splitlines() if line.startswith("row ")]
    row = rows[0] if rows else {"minutes": None, "message": "", "faults": [done.stdout[-3000:].strip() or "it was ended"]}
    words = [f"{engine}, {name}: " + ("; ".join(row["faults"]) or "as expected")]
    if row["minutes"] is not None:
        words.append(f"  the alert came after {minutes(row)}")
    if row["message"]:
        words.append(f"  {row['message']}")
    if done.returncode == 0 and not options.keep:
        shutil.rmtree(directory, ignore_errors=True)
    else:
        words.append(f"  what is left of it: {directory}")
    print("\n".join(words), flush=True)
    return row


def minutes(row):
    """How long the alert took, rounded up."""
    count = math.ceil(row["minutes"])
    return f"{count} minute" + ("" if count == 1 else "s")


def table(rows):
    """The results as rows of a Markdown table."""
    def cell(engine, name):
        row = rows.get((engine, name))
        if engine not in ALL[name].engines:
            return "does not come"
        if row is None:
            return "not tried"
        if row["faults"]:
            return "not as expected"
        return "no alert" if row["minutes"] is None else minutes(row)
    lines = ["| trouble | made so | native members | etcd 3.5 |", "| --- | --- | --- | --- |"]
    for name, trouble in ALL.items():
        if any(rows.get((engine, name)) for engine in ENGINES):
            lines.append(f"| `{name}` | {trouble.how} | " + " | ".join(cell(it, name) for it in ENGINES) + " |")
    return "\n".join(lines)


def main():
    parser = argparse.ArgumentParser(prog="scripts/checks/troubles", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="troubles by name; all by default")
    parser.add_argument("--engine", choices=ENGINES, help="members of this kind alone")
    jobs = 2 * (os.cpu_count() or 1)
    parser.add_argument("--jobs", type=int, default=jobs, help=f"how many at once (default: two for each core, {jobs})")
    parser.add_argument("--list", action="store_true", help="print the names, and make none")
    parser.add_argument("--directory", default="/dev/shm" if os.path.isdir("/dev/shm") else None, help="where data goes")
    parser.add_argument("--keep", action="store_true", help="keep what each left")
    parser.add_argument("--quorate", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--tools", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    options = parser.parse_args()
    unknown = [name for name in options.names if name not in ALL]
    if unknown:
        parser.error(f"no such trouble: {', '.join(unknown)}; there are: {', '.join(ALL)}")
    if options.list:
        for name, trouble in ALL.items():
            print(f"{name:24} {trouble.how}")
        return 0
    if options.inside:
        try:
            return play(options.names[0], options.engine, options.inside, options.quorate, options.tools)
        except Failure as failure:
            print(failure, flush=True)
            return 1
    engines = [options.engine] if options.engine else ENGINES
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        runs = {
            (engine, name): pool.submit(play_apart, name, engine, options)
            for name in options.names or ALL for engine in engines if engine in ALL[name].engines
        }
        rows = {key: run.result() for key, run in runs.items()}
    print("\n" + table(rows))
    return 1 if any(row["faults"] for row in rows.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
