# All pods share one environment and take their store ID from the pod name. Settings are variables rather than
# arguments so that an overlay can patch them individually.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: flotilla
  labels: &labels
    app.kubernetes.io/name: flotilla
    app.kubernetes.io/component: store
spec:
  replicas: 3
  serviceName: flotilla-peers
  # The first three pods bootstrap the cluster together; none can become ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  # Never delete volumes automatically: a store that loses its volume loses all of its replicas.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  volumeClaimTemplates:
    # Kubernetes adds the type if it is missing, which Argo CD can report as a difference.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
  template:
    metadata:
      labels: *labels
      annotations:
        # A service mesh may put its proxy first.
        kubectl.kubernetes.io/default-container: store
        prometheus.io/scrape: "true"
        prometheus.io/port: "7401"
        prometheus.io/path: /metrics
    spec:
      # SIGTERM starts a graceful shutdown, so there is no `preStop` hook.
      # Transferring leadership and finishing requests takes at most ten seconds, even without a quorum.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # Service link variables for `flotilla` would share the FLOTILLA_ prefix with the settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Only preferences: a required spread would leave a pod Pending once its volume pins it to a crowded node or zone.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # Nodes that cannot run these pods, such as control plane nodes, are excluded from the skew.
          nodeTaintsPolicy: Honor
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      # Not a second spread constraint, which the scheduler would ignore on nodes without a zone label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *labels
      containers:
        - name: store
          image: flotilla
          args: [store]
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: FLOTILLA_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Kubernetes 1.35 copies these labels from the node. For earlier versions, see `components/node-zone`.
            - name: FLOTILLA_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: FLOTILLA_REGION
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/region']
            - name: FLOTILLA_NODE
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: FLOTILLA_DATA
              value: /var/lib/flotilla
            # IPv4 and IPv6.
            - name: FLOTILLA_LISTEN
              value: "[::]:7401"
            # Clients use this address too, so it must resolve from every namespace.
            - name: FLOTILLA_ADVERTISE
              value: $(FLOTILLA_ID).flotilla-peers.$(POD_NAMESPACE).svc:7401
            # Pods that are not in this list only join.
            - name: FLOTILLA_BOOTSTRAP
              value: flotilla-0,flotilla-1,flotilla-2
            # List the pods individually: the service name could always resolve to the pod itself.
            - name: FLOTILLA_JOIN
              value: flotilla-0.flotilla-peers:7401,flotilla-1.flotilla-peers:7401,flotilla-2.flotilla-peers:7401
            # Access control relies on the network policy; `components/tls` adds certificates.
            - name: FLOTILLA_INSECURE
              value: "true"
          ports:
            - name: store
              containerPort: 7401
          # Up to ten minutes for opening a large data directory.
          startupProbe:
            httpGet:
              path: /startupz
              port: store
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet:
              path: /readyz
              port: store
            # Delays the next pod's shutdown until peers and clients can reach this pod's new IP: DNS results may be
            # cached for 30 s, and connection attempts to the old IP must time out. The store serves meanwhile.
            # `minReadySeconds` is ignored by evictions and, with `Parallel`, by many Kubernetes versions.
            initialDelaySeconds: 40
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # Checks only this process. Restarting a store because it lacks a quorum would make an outage worse.
          livenessProbe:
            httpGet:
              path: /livez
              port: store
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # No CPU limit: throttling stalls the event loop, which expires leases and triggers elections.
          # A memory request that equals the limit makes eviction less likely.
          # The store sizes its buffers and cache for 75% of the memory limit, unless FLOTILLA_MEMORY is set.
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/flotilla
