"""A worker of the queue "receipts", which stores the text of each job.

Usage: python3 consumer.py HOST:PORT [FLAGS OF THE AGENT]. It needs kvctl and Debian's python3-etcd3.
"""

import json
import subprocess
import sys

import etcd3

endpoint, *flags = sys.argv[1:]
etcd = etcd3.client(*endpoint.split(":"), timeout=5)
command = ["kvctl", f"--endpoints={endpoint}", "agent", "work", "receipts", *flags]
agent = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")


def send(**message):
    print(json.dumps(message), file=agent.stdin, flush=True)


def handle(job):
    guard = etcd.transactions.create(job["key"]) == job["token"]
    put = etcd.transactions.put(f"printed/{job['id']}", job["value"]["text"])
    succeeded, _ = etcd.transaction(compare=[guard], success=[put], failure=[])
    if not succeeded:
        raise RuntimeError("the claim has ended")


# Jobs run in the loop that responds to pings, so a job that hangs for longer than --ttl goes to another worker.
for line in agent.stdout:
    message = json.loads(line)
    if message["type"] == "ping":
        send(type="pong")
    elif message["type"] == "start":
        error = None
        try:
            handle(message)
        except Exception as failure:
            error = repr(failure)
        send(type="done", id=message["id"], token=message["token"], error=error)
sys.exit(agent.wait())
