# Runs the reboot agent on every node, using the image built from packaging/reboot-agent.dockerfile. All objects are in the
# same namespace as the store so that its members' names resolve. See docs/extras/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: lockstep-reboot-agent, namespace: default }
data:
  # The members defined in packaging/kubernetes.yaml.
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
      # Prevents Kubernetes from injecting LOCKSTEP_* environment variables that are not valid settings.
      enableServiceLinks: false
      # Needed to run systemctl on the node and to read its files under /proc/1/root.
      hostPID: true
      # Makes checks such as tcp:127.0.0.1:9100 target the node, and prevents a second agent from running there as a service.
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
          # Options for "lockstep reboot agent".
          args: [--group, workers, --no-store-commands]
          securityContext: { privileged: true }
          resources:
            requests: { cpu: 20m, memory: 128Mi }
          env:
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          envFrom:
            - configMapRef: { name: lockstep-reboot-agent }
            # Provides LOCKSTEP_USER if the store requires authentication.
            - secretRef: { name: lockstep-reboot-agent, optional: true }
          volumeMounts:
            - { name: state, mountPath: /var/lib/lockstep-reboot-agent }
      volumes:
        # Holds the secret that identifies this node to the store.
        - name: state
          hostPath: { path: /var/lib/lockstep-reboot-agent, type: DirectoryOrCreate }
---
# The same DaemonSet for control plane nodes, which form a separate group.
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
# Serves metrics, sends webhooks, and removes hosts whose Node was deleted. Reboot slots are granted by the agents instead,
# because draining a node can evict this pod.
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
          args: [--listen, '0.0.0.0:3333', --no-coordinate, --no-fleetlock]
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
# Without authentication, anyone who can reach the store can reboot every node.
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
        # Agents connect from their node's address. Set this to the node CIDR, excluding the pod network.
        - ipBlock: { cidr: 10.0.0.0/24 }
        - podSelector: { matchLabels: { lockstep/client: 'true' } }
    # Probes and metrics.
    - ports: [{ port: 2381 }]
---
# The metrics name your nodes and their versions, so only Prometheus may read them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: lockstep-reboot-server, namespace: default }
spec:
  podSelector:
    matchLabels: { app: lockstep-reboot-server }
  ingress:
    # Set this to the namespace that Prometheus runs in.
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
