# Builds the image from a clone: docker build --tag lockstep .
# The executable bundles this stage's Node, so the stage must run on the target's CPU architecture.
FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
RUN npm ci && npm run build:executable && rm -r node_modules

FROM debian:12-slim

COPY --from=build /src/LICENSE /src/dist/executable/lockstep.licenses /usr/share/doc/lockstep/
COPY --from=build /src/dist/executable/lockstep /usr/local/bin/lockstep
# Node needs libatomic, which is not in the base image.
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -r /var/lib/apt/lists/* && \
    lockstep --version
# Lets existing container commands that invoke etcd keep working.
RUN ln -s lockstep /usr/local/bin/etcd

# Kubernetes requires a numeric user ID for runAsNonRoot.
RUN install --directory --owner=10001 --group=10001 --mode=0700 /var/lib/lockstep
USER 10001:10001
VOLUME /var/lib/lockstep

# Client port and peer port.
EXPOSE 2379 2380
# These are only defaults: any other setting overrides them, including etcd's flags and environment variables.
ENV LOCKSTEP_DEFAULT_DATA_DIR=/var/lib/lockstep \
    LOCKSTEP_DEFAULT_LISTEN=0.0.0.0:2379 \
    LOCKSTEP_DEFAULT_PEER_LISTEN=0.0.0.0:2380

# Fails only if the process is unresponsive, so an orchestrator does not restart members that have merely lost quorum.
# The check works with any address, TLS or authentication settings, and for other services such as "reboot serve".
HEALTHCHECK --interval=30s --timeout=10s --start-period=30s CMD ["lockstep", "health", "--alive"]
ENTRYPOINT ["lockstep"]
CMD ["serve"]
