"""The program's own connection to the cluster, with TLS and a login. It takes the same flags as the agent."""

import argparse
import random
import ssl
import sys
from pathlib import Path
from urllib.parse import urlsplit

import etcd3
import grpc


def describe(failure):
    return failure.details() if isinstance(failure, grpc.RpcError) else repr(failure)


class Store:
    def __init__(self, flags):
        parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
        for flag in ["--cacert", "--cert", "--key", "--user", "--password-file"]:
            parser.add_argument(flag)
        self.flags, _ = parser.parse_known_args(flags)
        if bool(self.flags.user) != bool(self.flags.password_file):
            sys.exit("to log in, give both --user=NAME and --password-file=FILE")
        self.endpoints = []  # The agent names them in "cluster".
        self._connection = None, None

    def _connect(self, endpoint):
        """Reads the files each time, so that a renewed password or certificate needs no restart."""
        flags, url, options = self.flags, urlsplit(endpoint), {}
        if url.scheme == "https":
            ca = flags.cacert or ssl.get_default_verify_paths().cafile or ""
            options.update(ca_cert=ca, cert_cert=flags.cert, cert_key=flags.key)
        if flags.user:
            options.update(user=flags.user, password=Path(flags.password_file).read_text().split("\n")[0])
        etcd = etcd3.client(url.hostname, url.port, timeout=5, **options)
        # etcd3 also sends the token as metadata, and gRPC refuses call credentials without TLS.
        etcd.call_credentials = None
        return etcd

    def guarded_put(self, task, key, value):
        """Writes only while the task is this program's, however long the process has been paused. Returns whether it was."""
        for is_retry in [False, True]:
            endpoints, etcd = self._connection
            try:
                # etcd3 neither logs in again when its token expires, nor tries another member.
                if is_retry or endpoints != self.endpoints:
                    endpoints = self.endpoints
                    etcd = self._connect(random.choice(endpoints))
                    self._connection = endpoints, etcd
                guard = etcd.transactions.create(task["key"]) == task["token"]
                return etcd.transaction(compare=[guard], success=[etcd.transactions.put(key, value)], failure=[])[0]
            except Exception:
                if is_retry:
                    raise
