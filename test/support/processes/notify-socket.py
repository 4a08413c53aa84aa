# Stands for the socket of systemd: prints the process id of each sender, and the message.
import socket
import struct
import sys

notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
notify.bind(sys.argv[1])
print("listening", flush=True)
while True:
    message, ancillary, _, _ = notify.recvmsg(4096, socket.CMSG_SPACE(64))
    for _, kind, data in ancillary:
        if kind == socket.SCM_CREDENTIALS:
            print(struct.unpack("i", data[:4])[0], message.decode(), flush=True)
