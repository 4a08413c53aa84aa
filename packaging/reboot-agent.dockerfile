# Reboot agent image for Kubernetes nodes. Adds kubectl and the drain scripts to the Lockstep image.
#   docker build --tag lockstep-reboot-agent --file packaging/reboot-agent.dockerfile .
FROM lockstep

# The agent needs root to reboot the node.
USER root
RUN apt-get update && apt-get install -y --no-install-recommends jq && rm -r /var/lib/apt/lists/*
# Set by BuildKit. A default here would override it.
ARG TARGETARCH
ARG KUBECTL=https://dl.k8s.io/release/v1.33.1/bin/linux/${TARGETARCH}/kubectl
ADD --chmod=0755 ${KUBECTL} /usr/local/bin/kubectl
ADD ${KUBECTL}.sha256 /tmp/kubectl.sha256
RUN echo "$(cat /tmp/kubectl.sha256)  /usr/local/bin/kubectl" | sha256sum --check && rm /tmp/kubectl.sha256
COPY --chmod=0755 recipes/reboot-coordinator/kubernetes/*.sh /usr/local/bin/

ENTRYPOINT ["kubernetes-agent.sh"]
