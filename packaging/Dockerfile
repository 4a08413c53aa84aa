# Image of a member, with the single executable. It contains the libraries that Node needs, a shell and nothing else:
#   npm run build:executable -- --node PATH   # an official build of a maintained Node
#   docker build --tag lockstep --file packaging/Dockerfile .
FROM debian:12-slim

COPY LICENSE dist/executable/lockstep.licenses /usr/share/doc/lockstep/
COPY --chmod=0755 dist/executable/lockstep /usr/local/bin/lockstep
# Node 25 and later need a library that the base image lacks.
RUN if ldd /usr/local/bin/lockstep | grep -q libatomic; then \
      apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -r /var/lib/apt/lists/*; \
    fi && lockstep --version
# Existing commands of containers begin with the name etcd.
RUN ln -s lockstep /usr/local/bin/etcd

# Kubernetes requires a number for runAsNonRoot.
RUN install --directory --owner=10001 --group=10001 --mode=0700 /var/lib/lockstep
USER 10001:10001
VOLUME /var/lib/lockstep

# The port for clients and the port for other members.
EXPOSE 2379 2380
# Every other setting overrides these, also those of etcd.
ENV LOCKSTEP_DEFAULT_DATA_DIR=/var/lib/lockstep \
    LOCKSTEP_DEFAULT_LISTEN=0.0.0.0:2379 \
    LOCKSTEP_DEFAULT_PEER_LISTEN=0.0.0.0:2380

# Red only if the process does not respond: what restarts unhealthy containers must not restart the members that are left
# without a majority. It works with every address, certificate and user, and for other services such as "reboot serve".
HEALTHCHECK --interval=30s --timeout=10s --start-period=30s CMD ["lockstep", "health", "--alive"]
ENTRYPOINT ["lockstep"]
CMD ["serve"]
