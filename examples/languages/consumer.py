"""A worker of the queue "receipts", which stores the text of each job.

Usage: python3 consumer.py ENDPOINTS [FLAGS OF THE AGENT]. It needs kvctl and Debian's python3-etcd3.
For TLS and a login, add --cacert=FILE [--cert=FILE --key=FILE] --user=NAME --password-file=FILE.
"""

import json
import subprocess
import sys

from store import Store, describe

if len(sys.argv) < 2:
    sys.exit(__doc__)
endpoints, *flags = sys.argv[1:]
store = Store(flags)
command = ["kvctl", f"--endpoints={endpoints}", "agent", "work", "receipts", *flags]
agent = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")


def send(**message):
    print(json.dumps(message), file=agent.stdin, flush=True)


def handle(job):
    if not store.guarded_put(job, f"printed/{job['id']}", job["value"]["text"]):
        raise RuntimeError("the claim has ended")


# Jobs run in the loop that responds to pings, so a job that hangs for longer than --ttl goes to another worker.
for line in agent.stdout:
    message = json.loads(line)
    if message["type"] == "ping":
        send(type="pong")
    elif message["type"] == "cluster":
        store.endpoints = message["endpoints"]
    elif message["type"] == "start":
        error = None
        try:
            handle(message)
        except Exception as failure:
            error = describe(failure)
        send(type="done", id=message["id"], token=message["token"], error=error)
sys.exit(agent.wait())
