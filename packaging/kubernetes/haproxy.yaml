# Runs HAProxy with shoal as its parent process (see packaging/haproxy.Dockerfile). Replace registry.example with your
# registry, then run these commands. Generate a new key for each environment.
#   kubectl create secret generic shoal --from-literal=gossip-key="$(shoal keygen)"
#   kubectl apply -f packaging/kubernetes/haproxy.yaml
# These manifests need Kubernetes 1.30 or newer. They have been validated by an API server, but never run in a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: haproxy
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  selector:
    matchLabels: {app: haproxy}
  template:
    metadata:
      labels: {app: haproxy}
    spec:
      enableServiceLinks: false  # A Service named shoal would set variables that look like shoal's settings.
      terminationGracePeriodSeconds: 35  # Allow 5 s for preStop, and 30 s (task.stop_timeout) for shoal to stop.
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        runAsGroup: 99
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: haproxy
          image: registry.example/shoal-haproxy:2.0.0
          env:
            - {name: SHOAL_GOSSIP_JOIN, value: haproxy-seeds}
            - {name: SHOAL_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: shoal, key: gossip-key}}}
            - {name: SHOAL_HTTP_BIND, value: "0.0.0.0:7980"}  # In an IPv6-only cluster, use "[::]:7980".
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 7980}
          # A pod that cannot join the gossip cluster stays unready, so it gets no requests and the rollout pauses.
          readinessProbe:
            httpGet: {port: admin, path: /joinedz}
            periodSeconds: 2
          startupProbe:
            httpGet: {port: admin, path: /livez}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {port: admin, path: /livez}
          # Keep HAProxy accepting connections for 5 s, to give the nodes time to remove the pod from the Service.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: admin-socket, mountPath: /run/haproxy}
            - {name: snapshot, mountPath: /var/lib/shoal}
      volumes:
        - {name: admin-socket, emptyDir: {medium: Memory}}
        - {name: snapshot, emptyDir: {}}
---
# Clients connect to this Service.
apiVersion: v1
kind: Service
metadata:
  name: haproxy
spec:
  selector: {app: haproxy}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# shoal joins the gossip cluster through this Service, whose name resolves to the addresses of all HAProxy pods.
apiVersion: v1
kind: Service
metadata:
  name: haproxy-seeds
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: haproxy}
