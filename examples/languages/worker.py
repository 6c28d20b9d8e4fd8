"""A worker of the ownership group "cells", which writes to each of its cells five times a second.

Usage: python3 worker.py ENDPOINTS NAME [FLAGS OF THE AGENT]. It needs kvctl and Debian's python3-etcd3.
For TLS and a login, add --cacert=FILE [--cert=FILE --key=FILE] --user=NAME --password-file=FILE.
"""

import json
import subprocess
import sys
import threading
import time

from store import Store, describe

# Writes fail for a moment during a switchover or a password change. After this long, the cell is given up.
RETRY_SECONDS = 10

if len(sys.argv) < 3:
    sys.exit(__doc__)
endpoints, name, *flags = sys.argv[1:]
store = Store(flags)
command = ["kvctl", f"--endpoints={endpoints}", "agent", "own", "cells", f"--name={name}", *flags]
agent = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
output = threading.Lock()


def send(**message):
    with output:
        print(json.dumps(message), file=agent.stdin, flush=True)


def log(*words):
    with output:
        print(" ".join(map(str, words)), flush=True)


def serve(cell, stopped):
    id, token = cell["id"], cell["token"]
    log("acquired", id, token)
    error, responded = None, time.monotonic()
    while error is None and not stopped.wait(0.2):
        try:
            log("wrote" if store.guarded_put(cell, f"work/{id}", str(token)) else "refused", id, token)
            send(type="load", id=id, count=1)
            responded = time.monotonic()
        except Exception as failure:
            log("failed", id, token, describe(failure))
            if time.monotonic() - responded > RETRY_SECONDS:
                error = describe(failure)
    log("released", id, token)
    send(type="done", id=id, token=token, error=error)


running = {}
for line in agent.stdout:
    message = json.loads(line)
    if message["type"] == "ping":
        send(type="pong")
    elif message["type"] == "cluster":
        store.endpoints = message["endpoints"]
    elif message["type"] == "sync":
        log(message["state"], message.get("error", ""))
    elif message["type"] == "start":
        running[message["id"]] = stopped = threading.Event()
        threading.Thread(target=serve, args=(message, stopped), daemon=True).start()
    elif message["type"] == "stop":
        running.pop(message["id"]).set()
sys.exit(agent.wait())
