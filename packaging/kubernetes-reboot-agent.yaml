# The reboot agent on each node, with the image of packaging/reboot-agent.dockerfile: see docs/extras/kubernetes.md. All
# objects are in the namespace of the store, so that the names of its members can be resolved.
apiVersion: v1
kind: ConfigMap
metadata: { name: lockstep-reboot-agent, namespace: default }
data:
  # The members of packaging/kubernetes.yaml.
  LOCKSTEP_ENDPOINTS: lockstep-0.lockstep:2379,lockstep-1.lockstep:2379,lockstep-2.lockstep:2379
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: lockstep-reboot-agent, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: lockstep-reboot-agent }
rules:
  - { apiGroups: [''], resources: [nodes], verbs: [get, patch] }
  - { apiGroups: [''], resources: [pods], verbs: [get, list] }
  - { apiGroups: [''], resources: [pods/eviction], verbs: [create] }
  - { apiGroups: [apps], resources: [daemonsets], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: lockstep-reboot-agent }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lockstep-reboot-agent }
subjects:
  - { kind: ServiceAccount, name: lockstep-reboot-agent, namespace: default }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: lockstep-reboot-agent, namespace: default }
spec:
  selector:
    matchLabels: { app: lockstep-reboot-agent }
  template:
    metadata:
      labels: { app: lockstep-reboot-agent }
    spec:
      serviceAccountName: lockstep-reboot-agent
      # Otherwise Kubernetes sets LOCKSTEP_* variables that are not settings.
      enableServiceLinks: false
      # To run systemctl on the node, and to read its files below /proc/1/root.
      hostPID: true
      # Checks such as tcp:127.0.0.1:9100 mean the node. Also prevents a second agent that runs as a service.
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: node-role.kubernetes.io/control-plane, operator: DoesNotExist }]
      containers:
        - name: agent
          image: lockstep-reboot-agent
          # Options of "lockstep reboot agent".
          args: [--group, workers, --no-store-commands]
          securityContext: { privileged: true }
          resources:
            requests: { cpu: 20m, memory: 128Mi }
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          envFrom:
            - configMapRef: { name: lockstep-reboot-agent }
            # For a store that requires a login: LOCKSTEP_USER.
            - secretRef: { name: lockstep-reboot-agent, optional: true }
          volumeMounts:
            - { name: state, mountPath: /var/lib/lockstep-reboot-agent }
      volumes:
        # Contains the secret by which the store recognises the node.
        - name: state
          hostPath: { path: /var/lib/lockstep-reboot-agent, type: DirectoryOrCreate }
---
# The same for the nodes of the control plane, which are a group of their own.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: lockstep-reboot-agent-control-plane, namespace: default }
spec:
  selector:
    matchLabels: { app: lockstep-reboot-agent-control-plane }
  template:
    metadata:
      labels: { app: lockstep-reboot-agent-control-plane }
    spec:
      serviceAccountName: lockstep-reboot-agent
      enableServiceLinks: false
      hostPID: true
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: node-role.kubernetes.io/control-plane, operator: Exists }]
      containers:
        - name: agent
          image: lockstep-reboot-agent
          args: [--group, control-plane, --no-store-commands]
          securityContext: { privileged: true }
          resources:
            requests: { cpu: 20m, memory: 128Mi }
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          envFrom:
            - configMapRef: { name: lockstep-reboot-agent }
            - secretRef: { name: lockstep-reboot-agent, optional: true }
          volumeMounts:
            - { name: state, mountPath: /var/lib/lockstep-reboot-agent }
      volumes:
        - name: state
          hostPath: { path: /var/lib/lockstep-reboot-agent, type: DirectoryOrCreate }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: lockstep-reboot-server, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: lockstep-reboot-server }
rules:
  - { apiGroups: [''], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: lockstep-reboot-server }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: lockstep-reboot-server }
subjects:
  - { kind: ServiceAccount, name: lockstep-reboot-server, namespace: default }
---
# Has the metrics, sends webhooks, and removes hosts whose Node was deleted. The agents grant the slots, because a drain
# evicts this pod.
apiVersion: apps/v1
kind: Deployment
metadata: { name: lockstep-reboot-server, namespace: default }
spec:
  selector:
    matchLabels: { app: lockstep-reboot-server }
  template:
    metadata:
      labels: { app: lockstep-reboot-server, lockstep/client: 'true' }
      annotations: { prometheus.io/scrape: 'true', prometheus.io/port: '3333' }
    spec:
      serviceAccountName: lockstep-reboot-server
      enableServiceLinks: false
      nodeSelector: { kubernetes.io/os: linux }
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: server
          image: lockstep-reboot-agent
          command: [lockstep, reboot, serve]
          # For webhooks, add: --notify, URL
          args: [--listen, '0.0.0.0:3333', --no-coordinate]
          ports: [{ name: metrics, containerPort: 3333 }]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources:
            requests: { cpu: 10m, memory: 128Mi }
          envFrom:
            - configMapRef: { name: lockstep-reboot-agent }
            - secretRef: { name: lockstep-reboot-agent, optional: true }
        - name: departures
          image: lockstep-reboot-agent
          command: [kubernetes-departures.sh]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources:
            requests: { cpu: 20m, memory: 64Mi }
          env: [{ name: HOME, value: /tmp }]
          envFrom:
            - configMapRef: { name: lockstep-reboot-agent }
            - secretRef: { name: lockstep-reboot-agent, optional: true }
---
# Whoever reaches a store without users can reboot every node.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: lockstep, namespace: default }
spec:
  podSelector:
    matchLabels: { app: lockstep }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: lockstep } } }]
    - ports: [{ port: 2379 }]
      from:
        # The agents have the addresses of their nodes. Set the network of the nodes, without that of the pods.
        - ipBlock: { cidr: 10.0.0.0/24 }
        - podSelector: { matchLabels: { lockstep/client: 'true' } }
    # Probes and metrics.
    - ports: [{ port: 2381 }]
---
# The port of the metrics also answers FleetLock, by which a pod could take a slot.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: lockstep-reboot-server, namespace: default }
spec:
  podSelector:
    matchLabels: { app: lockstep-reboot-server }
  ingress:
    # Set the namespace of Prometheus.
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
