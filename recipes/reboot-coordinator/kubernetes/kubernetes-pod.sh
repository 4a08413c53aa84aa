# Prepares kubectl in a pod, for kubernetes-agent.sh and kubernetes-departures.sh. Sets $programs to a new directory, and
# $cluster to an identifier for this cluster, since a fleet may also include other clusters and non-Kubernetes hosts.
programs=$(mktemp -d)

# Use the pod's service account. kubectl normally finds it automatically, but not when --request-timeout is set.
if [ -z "${KUBECONFIG:-}" ]; then
  export KUBECONFIG="$programs/kubeconfig"
  account=/var/run/secrets/kubernetes.io/serviceaccount
  case $KUBERNETES_SERVICE_HOST in *:*) address="[$KUBERNETES_SERVICE_HOST]" ;; *) address=$KUBERNETES_SERVICE_HOST ;; esac
  cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
clusters:
  - name: own
    cluster: { server: 'https://$address:$KUBERNETES_SERVICE_PORT', certificate-authority: $account/ca.crt }
users:
  - name: own
    user: { tokenFile: $account/token }
contexts:
  - name: own
    context: { cluster: own, user: own }
current-context: own
END
fi

authority=$(kubectl config view --minify --flatten --output 'jsonpath={.clusters[0].cluster.certificate-authority-data}')
cluster=$(printf %s "$authority" | sha256sum | cut -c1-12)
