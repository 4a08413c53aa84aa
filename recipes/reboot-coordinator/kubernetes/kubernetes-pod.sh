# Prepares kubectl in a pod, for kubernetes-agent.sh and kubernetes-departures.sh. Sets $programs to a new directory, and
# $cluster to a name of this cluster: a fleet may have other clusters, and hosts that are no nodes.
programs=$(mktemp -d)

# The account of the pod. kubectl would find it by itself, but not with the option --request-timeout.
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
