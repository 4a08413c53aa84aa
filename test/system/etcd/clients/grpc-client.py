"""Prints the results of calls by Debian's python3-etcd3 (gRPC) to the store at argv[1]."""

import io
import sys

import etcd3

host, port = sys.argv[1].split(":")
client = etcd3.client(host=host, port=int(port), timeout=10)


def text(value):
    return None if value is None else value.decode()


def pairs(found):
    return [(text(meta.key), text(value)) for value, meta in found]


client.put("one", "1")
value, meta = client.get("one")
print("get", text(value), meta.version, meta.lease_id)
print("absent", client.get("none"))
print("previous", text(client.put("one", "2", prev_kv=True).prev_kv.value))
print("create", client.put_if_not_exists("one", "x"), client.put_if_not_exists("two", "2"))
print("replace", client.replace("one", "0", "x"), client.replace("one", "2", "3"))
print("delete", client.delete("two"), client.delete("two"))

for key in "cab":
    client.put("r/" + key, key.upper())
print("prefix", pairs(client.get_prefix("r/")))
print("sorted", pairs(client.get_prefix("r/", sort_order="descend", sort_target="create")))
print("range", pairs(client.get_range("r/a", "r/c")))
print("keys", pairs(client.get_prefix("r/", keys_only=True)))
print("delete prefix", client.delete_prefix("r/").deleted, pairs(client.get_prefix("r/")))

when = client.transactions
done, answers = client.transaction(
    compare=[when.value("one") == "3", when.version("one") > 1, when.create("new") == 0],
    success=[when.put("new", "n"), when.get("one"), when.delete("one")],
    failure=[when.get("one")],
)
print("transaction", done, pairs(answers[1]), pairs(client.get_all()))
done, answers = client.transaction(
    compare=[when.mod("new") == 1], success=[when.put("new", "x")], failure=[when.get("new")]
)
print("otherwise", done, pairs(answers[0]))

lease = client.lease(60)
client.put("leased", "x", lease=lease)
print("lease", lease.granted_ttl, 55 < lease.remaining_ttl <= 60, [text(key) for key in lease.keys])
print("kept", [answer.TTL for answer in lease.refresh()])
lease.revoke()
print("revoked", client.get("leased"))

revision = client.put("w/a", "1").header.revision
events, cancel = client.watch_prefix("w/", start_revision=revision, prev_kv=True)
client.put("w/a", "2")
client.delete("w/a")
for _ in range(3):
    event = next(events)
    print("watch", type(event).__name__, text(event.key), text(event.value), text(event.prev_value))
cancel()
print("canceled", list(events))
try:
    client.watch_once("w/a", timeout=0.2)
except etcd3.exceptions.WatchTimedOut:
    print("nothing happened")

# Waiting for a lock fails in Debian's package with any store, because its tenacity is too new.
with client.lock("door", ttl=10) as lock:
    print("lock", lock.is_acquired(), lock.refresh()[0].TTL)
print("unlocked", lock.is_acquired(), client.lock("door", ttl=10).acquire())

client.compact(revision)
client.put("old", "1")
print("members", [(member.name, len(member.client_urls)) for member in client.members])
status = client.status()
print("status", status.leader.name, status.version.startswith("3."), status.db_size > 0)
print("alarms", list(client.list_alarms()))
client.defragment()
print("hash", client.hash() != 0)
snapshot = io.BytesIO()
client.snapshot(snapshot)
print("snapshot", len(snapshot.getvalue()) > 1000)
try:
    client.put("", "x")
except Exception as error:
    print("refused", type(error).__name__, error.code().name, error.details())
client.close()
