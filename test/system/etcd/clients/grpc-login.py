"""Logs in to the store at argv[1] with Debian's python3-etcd3 over TLS; argv[2] is the CA certificate."""

import sys

import etcd3
from etcd3 import etcdrpc

host, port = sys.argv[1].split(":")


def login(**user):
    return etcd3.client(host=host, port=int(port), ca_cert=sys.argv[2], timeout=10, **user)


def refused(call):
    try:
        call()
    except Exception as error:
        return error.details()


anonymous = login()
# The package generates these calls but has no methods for them.
auth = etcdrpc.AuthStub(anonymous.channel)
auth.UserAdd(etcdrpc.AuthUserAddRequest(name="root", password="secret"))
auth.RoleAdd(etcdrpc.AuthRoleAddRequest(name="root"))
auth.UserGrantRole(etcdrpc.AuthUserGrantRoleRequest(user="root", role="root"))
auth.AuthEnable(etcdrpc.AuthEnableRequest())

root = login(user="root", password="secret")
root.put("a", "1")
print("root", root.get("a")[0])
events, cancel = root.watch("a")
root.put("a", "2")
print("watch", next(events).value)
cancel()
print("wrong", refused(lambda: login(user="root", password="public")))
print("anonymous", refused(lambda: anonymous.get("a")))
