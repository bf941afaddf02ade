# Runs an unmodified image that listens on port 8000, with shoal in a second container. Apply haproxy.yaml first, then:
#   kubectl apply -f packaging/kubernetes/attached.yaml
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
      terminationGracePeriodSeconds: 40  # Allow 30 s (task.stop_timeout) to drain, and 10 s for the app to stop.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # With `restartPolicy: Always`, this init container runs for the pod's whole life, and is stopped only after
        # shoal has drained it and exited. An ordinary container would get SIGTERM at the same time as shoal.
        - name: app
          image: registry.example/app:1
          restartPolicy: Always
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: shoal
          image: registry.example/shoal:2.0.0
          args: [task, --attach, "8000"]
          env:
            - {name: SHOAL_GOSSIP_JOIN, value: haproxy-seeds}
            - {name: SHOAL_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: shoal, key: gossip-key}}}
          # This probe makes a rollout wait until the pod is in rotation. There is no livenessProbe, because restarting
          # shoal's container cannot fix the app.
          readinessProbe:
            exec: {command: [/usr/bin/shoal, health]}
            periodSeconds: 2
            timeoutSeconds: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
