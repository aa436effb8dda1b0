# Every pod gets the same environment and knows from its name who it is. Settings are variables and not arguments,
# because an overlay can then change a single one.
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
  # The first three found the cluster together: none of them can become ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  # A store whose volume is gone comes back as a new incarnation without replicas. Nothing deletes one by itself.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  volumeClaimTemplates:
    - metadata:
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
        prometheus.io/scrape: "true"
        prometheus.io/port: "7401"
        prometheus.io/path: /metrics
    spec:
      # Handing over leaders and finishing requests takes at most ten seconds, also without a majority.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # The variables that Kubernetes makes for the service `flotilla` would begin with FLOTILLA_, like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Nodes that take no such pods, like those of the control plane, do not count as empty places.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          nodeTaintsPolicy: Honor
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          nodeTaintsPolicy: Honor
          whenUnsatisfiable: DoNotSchedule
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
            # Kubernetes 1.35 copies this label from the node; before that the zone stays empty.
            - name: FLOTILLA_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: FLOTILLA_DATA
              value: /var/lib/flotilla
            - name: FLOTILLA_LISTEN
              value: 0.0.0.0:7401
            # Clients get this address too, so it has to be good in every namespace.
            - name: FLOTILLA_ADVERTISE
              value: $(FLOTILLA_ID).flotilla-peers.$(POD_NAMESPACE).svc:7401
            # Later pods have these two as well: they are not named, so they only join.
            - name: FLOTILLA_BOOTSTRAP
              value: flotilla-0,flotilla-1,flotilla-2
            # One by one. Behind the name of the service alone, a pod may always find itself first.
            - name: FLOTILLA_JOIN
              value: flotilla-0.flotilla-peers:7401,flotilla-1.flotilla-peers:7401,flotilla-2.flotilla-peers:7401
            # Here the network policy decides who may do what; `components/tls` adds certificates.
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
            # No other pod is stopped before stores and clients find this one at its new address: answers about names
            # may be 30 s old, and a dial to the old one has to end. It serves meanwhile. `minReadySeconds` would not
            # do: evictions ignore it, and so do many versions of Kubernetes beside `Parallel`.
            initialDelaySeconds: 40
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # Whether the process works, never whether the others are there: a store that is restarted because a majority
          # is missing makes things worse.
          livenessProbe:
            httpGet:
              path: /livez
              port: store
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # No limit for the processor: being throttled in the middle of a turn costs leases and leaderships.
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
