# HAProxy with shoal as its parent (packaging/haproxy.Dockerfile). Put in your own registry, then:
#   kubectl create secret generic shoal --from-literal=gossip-key="$(shoal keygen)"     # a new one in each environment
#   kubectl apply -f packaging/kubernetes/haproxy.yaml
# For Kubernetes 1.30 or newer. An API server has validated these files; no cluster has run them.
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
      terminationGracePeriodSeconds: 35  # The preStop pause, and task.stop_timeout.
      securityContext:
        runAsNonRoot: true
        runAsUser: 99
        runAsGroup: 99
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: haproxy
          image: registry.example/shoal-haproxy:0.2.0
          env:
            - {name: SHOAL_GOSSIP_JOIN, value: haproxy-seeds}
            - {name: SHOAL_GOSSIP_KEY, valueFrom: {secretKeyRef: {name: shoal, key: gossip-key}}}
            - {name: SHOAL_HAPROXY_EJECT, value: "true"}
            # These are the default options, except that HAProxy closes an idle connection before its worker does.
            - name: SHOAL_HAPROXY_SERVER_OPTIONS
              value: >-
                check inter 2s fastinter 200 downinter 200 rise 1 fall 3 pool-max-conn -1 pool-purge-delay 100ms
                observe layer4 error-limit 5 on-error mark-down
            - {name: SHOAL_HTTP_BIND, value: "0.0.0.0:7980"}  # In an IPv6-only cluster: "[::]:7980".
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 7980}
          # A pod that cannot join the others gets no requests, and the rollout stops at it.
          readinessProbe:
            httpGet: {port: admin, path: /joinedz}
            periodSeconds: 2
          startupProbe:
            httpGet: {port: admin, path: /livez}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {port: admin, path: /livez}
          # HAProxy goes on accepting until every node has dropped the pod from the Service.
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
# For clients.
apiVersion: v1
kind: Service
metadata:
  name: haproxy
spec:
  selector: {app: haproxy}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# For gossip: the name resolves to the address of every HAProxy pod.
apiVersion: v1
kind: Service
metadata:
  name: haproxy-seeds
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: haproxy}
