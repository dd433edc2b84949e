apiVersion: apps/v1
kind: Deployment
metadata:
  name: kvmirror
spec:
  # Only one process may write the state file, so the old pod must stop first.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: kvmirror
    # The pods of a Helm release have the same name label.
    matchExpressions:
      - {key: app.kubernetes.io/managed-by, operator: NotIn, values: [Helm]}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: kvmirror
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Evict the pod 30 s after its node is marked as lost, not after the default 300 s.
      # Recovery takes longer than that: see deploy/docs/reference/deployments.md.
      tolerations:
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 30
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 30
      containers:
        - name: kvmirror
          image: kvmirror:1.1.0
          imagePullPolicy: IfNotPresent
          # The addresses are set here so that the configuration cannot break the probes.
          args:
            - run
            - -c
            - /etc/kvmirror/kvmirror.yaml
            - --watch
            - --health-listen
            - "[::]:24080"
            - --admin-listen
            - 127.0.0.1:24081
          ports:
            - name: health
              containerPort: 24080
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            failureThreshold: 2
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
            limits:
              memory: 384Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: config
              mountPath: /etc/kvmirror
              readOnly: true
            - name: secrets
              mountPath: /run/secrets/kvmirror
              readOnly: true
            - name: state
              mountPath: /var/lib/kvmirror
      volumes:
        # Mounted as a directory, because a subPath mount never receives updates.
        - name: config
          configMap:
            name: kvmirror
        - name: secrets
          secret:
            secretName: kvmirror
            optional: true
            defaultMode: 0440
        - name: state
          persistentVolumeClaim:
            claimName: kvmirror
