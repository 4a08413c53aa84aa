# A three-member cluster, using the image built from packaging/Dockerfile. Clients connect to lockstep:2379. Any pod that can
# reach this port can read and write all keys, so restrict access with a NetworkPolicy or see docs/operate/security.md.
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
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - name: LOCKSTEP_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: LOCKSTEP_ADVERTISE, value: '$(LOCKSTEP_NAME).lockstep:2379' }
            - { name: LOCKSTEP_PEER_ADVERTISE, value: '$(LOCKSTEP_NAME).lockstep:2380' }
            - name: LOCKSTEP_INITIAL_CLUSTER
              value: lockstep-0=lockstep-0.lockstep:2380,lockstep-1=lockstep-1.lockstep:2380,lockstep-2=lockstep-2.lockstep:2380
            # Allows the Service name, which differs from each member's own address.
            - { name: LOCKSTEP_ALLOW_ORIGIN, value: 'lockstep:2379' }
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
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 4Gi }
