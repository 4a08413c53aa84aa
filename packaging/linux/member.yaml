# Settings of the Lockstep member on this host. "lockstep serve --help" lists all of them.
# Restart the member after a change: systemctl restart lockstep

data-dir: /var/lib/lockstep

# Clients connect to this address. Everybody who reaches it can read and write all keys, so use another address than
# 127.0.0.1 only in a trusted network, or with the certificates below.
listen: 127.0.0.1:2379

# A cluster of three members. Each host has its own name and addresses, and the same list. Set them before the first start.
# With a password, the peer port needs TLS or, on a private network, an http:// URL.
#name: a
#listen: 10.0.0.1:2379
#peer-listen: 10.0.0.1:2380
#initial-cluster: a=10.0.0.1:2380,b=10.0.0.2:2380,c=10.0.0.3:2380

# TLS for clients and between members. The user "lockstep" must be able to read the files.
#cert-file: /etc/lockstep/server.pem
#key-file: /etc/lockstep/server-key.pem
#trusted-ca-file: /etc/lockstep/clients-ca.pem
#peer-cert-file: /etc/lockstep/peer.pem
#peer-key-file: /etc/lockstep/peer-key.pem
#peer-trusted-ca-file: /etc/lockstep/peers-ca.pem
