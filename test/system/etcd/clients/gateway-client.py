"""Prints the results of calls by Debian's python3-etcd3gw (JSON) to the store at argv[1]."""

import sys

import etcd3gw
from etcd3gw.client import Etcd3Client

host, port = sys.argv[1].split(":")
# The default path is /v3alpha/, which etcd no longer serves since version 3.4.
client = Etcd3Client(host=host, port=int(port), api_path="/v3/", timeout=10)


def pairs(found):
    return [(meta["key"].decode(), value.decode()) for value, meta in found]


print("put", client.put("one", "1"), client.get("one"), client.get("none"))
value, meta = client.get("one", metadata=True)[0]
print("meta", meta["version"], meta["create_revision"] == meta["mod_revision"])
print("create", client.create("one", "x"), client.create("two", "2"))
print("replace", client.replace("one", "0", "x"), client.replace("one", "1", "3"))
print("delete", client.delete("two"), client.delete("two"))

for key in "cab":
    client.put("r/" + key, key.upper())
print("prefix", pairs(client.get_prefix("r/")))
print("sorted", pairs(client.get_prefix("r/", sort_order="descend", sort_target="create")))
print("all", pairs(client.get_all()))
print("delete prefix", client.delete_prefix("r/"), client.get_prefix("r/"))

lease = client.lease(ttl=60)
client.put("leased", "x", lease=lease)
print("lease", 55 < lease.ttl() <= 60, lease.keys(), lease.refresh())
print("revoked", lease.revoke(), client.get("leased"))

events, cancel = client.watch_prefix("w/")
client.put("w/a", "1")
client.delete("w/a")
for _ in range(2):
    event = next(events)
    print("watch", event.get("type", "PUT"), event["kv"]["key"], event["kv"].get("value"))
cancel()
try:
    client.watch_once("w/a", timeout=0.2)
except etcd3gw.exceptions.WatchTimedOut:
    print("nothing happened")

lock = client.lock("door", ttl=10)
other = client.lock("door", ttl=10)
print("lock", lock.acquire(), lock.is_acquired(), other.acquire(), lock.refresh())
print("unlocked", lock.release(), other.acquire(), other.release())

print("members", [member["name"] for member in client.members()])
print("status", client.status()["version"].startswith("3."))
try:
    client.put("", "x")
except etcd3gw.exceptions.Etcd3Exception as error:
    print("refused", type(error).__name__, error.detail_text)
