# Three members in Kubernetes, with the image of packaging/Dockerfile. Clients connect to lockstep:2379. Every pod that reaches
# this port can read and write all keys, so restrict access by a NetworkPolicy, or as in docs/operate/security.md.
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
# Two of three members are a majority, so nodes that are drained may take down only one member at a time.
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
  # A new cluster starts when all its members are running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: lockstep }
  template:
    metadata:
      labels: { app: lockstep }
    spec:
      # Otherwise Kubernetes sets LOCKSTEP_* variables that are not settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      # At most one member on a node, unless there are fewer nodes than members; if possible, also in a zone.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise nodes count that take no member, such as those of the control plane.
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
            # The name of the service, which is not the address of a member.
            - { name: LOCKSTEP_ALLOW_ORIGIN, value: 'lockstep:2379' }
            # For probes and Prometheus, also if clients need a certificate.
            - { name: LOCKSTEP_METRICS_LISTEN, value: '0.0.0.0:2381' }
          ports:
            - { name: clients, containerPort: 2379 }
            - { name: members, containerPort: 2380 }
            - { name: status, containerPort: 2381 }
          readinessProbe:
            httpGet: { path: /readyz, port: status }
          # Also succeeds while the member reads a large store or joins the cluster.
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
