"""Prints each value of the key `color` that Debian's python3-etcd3 receives from argv[1]."""

import sys

import etcd3

host, port = sys.argv[1].split(":")
events, _ = etcd3.client(host=host, port=int(port)).watch("color")
print("watching", flush=True)
for event in events:
    print(event.value.decode(), flush=True)
