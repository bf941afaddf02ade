# Runs an unmodified image that listens on port 8000. Its server is started by shoal, whose executable is mounted from a
# volume. Apply haproxy.yaml first, then:
#   kubectl apply -f packaging/kubernetes/volume.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
spec:
  replicas: 3
  selector:
    matchLabels: {app: app}
  template:
    metadata:
      labels: {app: app}
    spec:
      enableServiceLinks: false  # A Service named shoal would set variables that look like shoal's settings.
      terminationGracePeriodSeconds: 30  # This matches task.stop_timeout, the longest that shoal takes to stop.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: install
          image: registry.example/shoal:2.0.0
          args: [install, /shoal]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: program, mountPath: /shoal}
      containers:
        - name: app
          image: python:3-slim
          # Setting `command` discards both the image's ENTRYPOINT and its CMD, so repeat both in `args`.
          command: [/shoal/shoal, task, --worker-socket, reserve, --listen, "0.0.0.0:8000", --]
          args: [python3, -m, http.server, "8000"]
          env:
            - {name: SHOAL_GOSSIP_JOIN, value: haproxy-seeds}
            - {name: SHOAL_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: shoal, key: gossip-key}}}
          # This probe makes a rollout wait until the pod is in rotation.
          startupProbe:
            exec: {command: [/shoal/shoal, health]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 30
          livenessProbe:
            exec: {command: [/shoal/shoal, health]}
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: program, mountPath: /shoal, readOnly: true}
      volumes:
        - {name: program, emptyDir: {}}
