# A three-member cluster. Its pods start once the Secrets lockstep-root and lockstep-peers exist; see
# docs/operate/containers.md.

# Clients connect to lockstep-client.NAMESPACE.svc:2379, which routes only to ready members.
apiVersion: v1
kind: Service
metadata: { name: lockstep-client }
spec:
  selector: { app: lockstep }
  ports:
    - { name: clients, port: 2379 }
---
# Gives each member a stable DNS name.
apiVersion: v1
kind: Service
metadata: { name: lockstep }
spec:
  clusterIP: None
  # Members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: lockstep }
  ports:
    - { name: clients, port: 2379 }
    - { name: members, port: 2380 }
---
# Quorum requires two of the three members, so node drains may evict only one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: lockstep }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: lockstep }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: lockstep }
spec:
  serviceName: lockstep
  # Changing this number does not change the cluster's membership.
  replicas: 3
  # A new cluster cannot bootstrap until all of its members are running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: lockstep }
  template:
    metadata:
      labels: { app: lockstep }
    spec:
      # Prevents Kubernetes from injecting LOCKSTEP_* environment variables that are not valid settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      # At most one member per node, unless there are fewer nodes than members. Also spreads them across zones if possible.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Ignores nodes that cannot run a member, such as tainted control plane nodes.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: lockstep }
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: lockstep }
      containers:
        - name: lockstep
          image: lockstep
          # The default for an untagged image is Always, which ignores an image loaded into kind or minikube.
          imagePullPolicy: IfNotPresent
          # The memory limit determines the store's quota. There is no CPU limit, because throttling delays heartbeats.
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - name: LOCKSTEP_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: LOCKSTEP_ADVERTISE, value: '$(LOCKSTEP_NAME).lockstep.$(POD_NAMESPACE).svc:2379' }
            - { name: LOCKSTEP_PEER_ADVERTISE, value: '$(LOCKSTEP_NAME).lockstep:2380' }
            - name: LOCKSTEP_INITIAL_CLUSTER
              value: lockstep-0=lockstep-0.lockstep:2380,lockstep-1=lockstep-1.lockstep:2380,lockstep-2=lockstep-2.lockstep:2380
            # Enables authentication when the cluster first starts.
            - name: ETCD_ROOT_PASSWORD
              valueFrom: { secretKeyRef: { name: lockstep-root, key: password } }
            # The members share one self-signed certificate, and accept only each other on the peer port.
            - { name: LOCKSTEP_PEER_CERT_FILE, value: /etc/lockstep/peers/tls.crt }
            - { name: LOCKSTEP_PEER_KEY_FILE, value: /etc/lockstep/peers/tls.key }
            - { name: LOCKSTEP_PEER_TRUSTED_CA_FILE, value: /etc/lockstep/peers/tls.crt }
            # Lets probes and Prometheus connect even when client certificates are required.
            - { name: LOCKSTEP_METRICS_LISTEN, value: '0.0.0.0:2381' }
          ports:
            - { name: clients, containerPort: 2379 }
            - { name: members, containerPort: 2380 }
            - { name: status, containerPort: 2381 }
          readinessProbe:
            httpGet: { path: /readyz, port: status }
          # Passes even while the member is loading a large store or joining the cluster.
          livenessProbe:
            exec: { command: [lockstep, health, --alive] }
            periodSeconds: 30
            timeoutSeconds: 10
          volumeMounts:
            - { name: data, mountPath: /var/lib/lockstep }
            - { name: peers, mountPath: /etc/lockstep/peers, readOnly: true }
      volumes:
        - name: peers
          secret: { secretName: lockstep-peers }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 4Gi }
