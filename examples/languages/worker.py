"""A worker of the ownership group "cells", which writes to each of its cells five times a second.

Usage: python3 worker.py HOST:PORT NAME [FLAGS OF THE AGENT]. It needs kvctl and Debian's python3-etcd3.
"""

import json
import subprocess
import sys
import threading

import etcd3

endpoint, name, *flags = sys.argv[1:]
etcd = etcd3.client(*endpoint.split(":"), timeout=5)
command = ["kvctl", f"--endpoints={endpoint}", "agent", "own", "cells", f"--name={name}", *flags]
agent = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
output = threading.Lock()


def send(**message):
    with output:
        print(json.dumps(message), file=agent.stdin, flush=True)


def log(*words):
    with output:
        print(*words, flush=True)


def serve(cell, stopped):
    id, token = cell["id"], cell["token"]
    log("acquired", id, token)
    error = None
    try:
        while not stopped.wait(0.2):
            # The write is applied only while this acquisition lasts, however long the process has been paused.
            guard = etcd.transactions.create(cell["key"]) == token
            put = etcd.transactions.put(f"work/{id}", str(token))
            succeeded, _ = etcd.transaction(compare=[guard], success=[put], failure=[])
            log("wrote" if succeeded else "refused", id, token)
            send(type="load", id=id, count=1)
    except Exception as failure:
        error = repr(failure)
    log("released", id, token)
    send(type="done", id=id, token=token, error=error)


running = {}
for line in agent.stdout:
    message = json.loads(line)
    if message["type"] == "ping":
        send(type="pong")
    elif message["type"] == "start":
        running[message["id"]] = stopped = threading.Event()
        threading.Thread(target=serve, args=(message, stopped), daemon=True).start()
    elif message["type"] == "stop":
        running.pop(message["id"]).set()
sys.exit(agent.wait())
