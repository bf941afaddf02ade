# bash completion of shoal
_shoal() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} words
  case $before in
    -c|--config) COMPREPLY=($(compgen -f -X '!*.toml' -- "$word") $(compgen -d -- "$word")); return ;;
    -o) COMPREPLY=($(compgen -W "json text" -- "$word")); return ;;
    --node-ecs-tags) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --local) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --gossip-enabled) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --profile) COMPREPLY=($(compgen -W "lan wan local" -- "$word")); return ;;
    --gossip-public-needs-key) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --require-token) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --trust-report-only) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --etcd-value) COMPREPLY=($(compgen -W "address json" -- "$word")); return ;;
    --haproxy-mode) COMPREPLY=($(compgen -W "runtime reload render" -- "$word")); return ;;
    --haproxy-inherit-default-server) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --haproxy-method) COMPREPLY=($(compgen -W "auto dynamic slots" -- "$word")); return ;;
    --haproxy-verify) COMPREPLY=($(compgen -W "connect check none" -- "$word")); return ;;
    --haproxy-eject) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --haproxy-accept-shares) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --haproxy-dry-run) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --proxy-ca) COMPREPLY=($(compgen -W "off local" -- "$word")); return ;;
    --proxy-proxy-protocol) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --proxy-access-log) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --acme-accept-terms) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --strip-prefix) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --task-refuse-unsafe-port) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --task-adaptive-weight) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --task-backup) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --worker-env-reload) COMPREPLY=($(compgen -W "merge replace" -- "$word")); return ;;
    --worker-socket) COMPREPLY=($(compgen -W "auto pass reserve reserve-close" -- "$word")); return ;;
    --worker-health-action) COMPREPLY=($(compgen -W "withdraw restart" -- "$word")); return ;;
    --worker-signal-scope) COMPREPLY=($(compgen -W "group leader" -- "$word")); return ;;
    --restart) COMPREPLY=($(compgen -W "never on-failure always once-ready" -- "$word")); return ;;
    --worker-on-hup) COMPREPLY=($(compgen -W "renew forward" -- "$word")); return ;;
    --worker-renewal) COMPREPLY=($(compgen -W "auto overlap stop-first" -- "$word")); return ;;
    --worker-log) COMPREPLY=($(compgen -W "inherit wrap" -- "$word")); return ;;
    --worker-terminal) COMPREPLY=($(compgen -W "false true" -- "$word")); return ;;
    --log-level) COMPREPLY=($(compgen -W "debug info warn error" -- "$word")); return ;;
    --log-format) COMPREPLY=($(compgen -W "auto text json" -- "$word")); return ;;
  esac
  if [ "$COMP_CWORD" -eq 1 ]; then
    COMPREPLY=($(compgen -W "task proxy sidecar health status members servers routes certificates events explain doctor token keys keygen event force-leave drain maint ready weight renew deploy wait share rollout config install help version -c --help" -- "$word"))
    return
  fi
  case ${COMP_WORDS[1]} in
    task) words="--advertise --allow --attach --backend --bind --control-socket --drain-timeout --etcd-ca-file --etcd-cert-file --etcd-endpoints --etcd-key-file --etcd-password-file --etcd-prefix --etcd-ttl --etcd-user --etcd-value --gossip-enabled --gossip-label --gossip-members-max --gossip-public-needs-key --gossip-reap-after --gossip-timing-awareness-max --gossip-timing-dead-gossip-time --gossip-timing-gossip-interval --gossip-timing-gossip-nodes --gossip-timing-indirect-checks --gossip-timing-probe-interval --gossip-timing-probe-timeout --gossip-timing-push-pull-interval --gossip-timing-retransmit-mult --gossip-timing-suspicion-max-mult --gossip-timing-suspicion-mult --gossip-timing-tcp-timeout --gossip-udp-port --health --health-any-of --health-min-proxies --http --join --listen --local --log-format --log-level --node --node-ecs-tags --profile --protocol --ready --restart --route --route-option --rpc-bind --service --snapshot-dir --stop-timeout --strip-prefix --tag --task-adaptive-weight --task-advertise-port --task-attach-timeout --task-backup --task-drain-on --task-refuse-unsafe-port --token-file --trust-dir --warm-up --weight --worker --worker-backlog-wait --worker-before --worker-before-timeout --worker-dir --worker-env --worker-env-reload --worker-health-action --worker-health-command --worker-health-fall --worker-health-host --worker-health-interval --worker-health-port --worker-health-rise --worker-health-status --worker-health-timeout --worker-log --worker-on-hup --worker-probation --worker-ready-check-timeout --worker-ready-command --worker-ready-host --worker-ready-port --worker-ready-status --worker-ready-timeout --worker-renewal --worker-signal-scope --worker-socket --worker-stop-signal --worker-terminal -c --help" ;;
    proxy) words="--acme-accept-terms --acme-ca-file --acme-dir --acme-dns --acme-dns-resolvers --acme-dns-wait --acme-eab-kid --acme-email --acme-server --acme-wildcards --advertise --allow --bind --control-socket --drain-timeout --etcd-ca-file --etcd-cert-file --etcd-endpoints --etcd-key-file --etcd-password-file --etcd-prefix --etcd-user --gossip-enabled --gossip-label --gossip-members-max --gossip-public-needs-key --gossip-reap-after --gossip-timing-awareness-max --gossip-timing-dead-gossip-time --gossip-timing-gossip-interval --gossip-timing-gossip-nodes --gossip-timing-indirect-checks --gossip-timing-probe-interval --gossip-timing-probe-timeout --gossip-timing-push-pull-interval --gossip-timing-retransmit-mult --gossip-timing-suspicion-max-mult --gossip-timing-suspicion-mult --gossip-timing-tcp-timeout --gossip-udp-port --haproxy-accept-shares --haproxy-adopt --haproxy-backend --haproxy-backends --haproxy-eject --haproxy-eject-slow --haproxy-grace --haproxy-inherit-default-server --haproxy-prefer --haproxy-reconcile-interval --haproxy-removal-floor --haproxy-server-options --haproxy-server-prefix --haproxy-shares --haproxy-state-file --haproxy-verify --http --join --local --log-format --log-level --metrics-cloudwatch-interval --metrics-cloudwatch-namespace --node --node-ecs-tags --profile --proxy-access-log --proxy-auth --proxy-ca --proxy-certificates --proxy-default-certificate --proxy-dir --proxy-domains --proxy-error-pages --proxy-http --proxy-https --proxy-lines-backend --proxy-lines-defaults --proxy-lines-frontend --proxy-lines-global --proxy-lines-sections --proxy-memory-limit --proxy-proxy-protocol --proxy-roots-file --proxy-routes --proxy-trusted --require-token --rpc-bind --snapshot-dir --solicit-interval --stop-timeout --tag --trust-dir --trust-report-only --trust-revoked --trust-secret-file --trust-seeds --print -c --help" ;;
    sidecar) words="--advertise --allow --bind --control-socket --drain-timeout --etcd-ca-file --etcd-cert-file --etcd-endpoints --etcd-key-file --etcd-password-file --etcd-prefix --etcd-user --gossip-enabled --gossip-label --gossip-members-max --gossip-public-needs-key --gossip-reap-after --gossip-timing-awareness-max --gossip-timing-dead-gossip-time --gossip-timing-gossip-interval --gossip-timing-gossip-nodes --gossip-timing-indirect-checks --gossip-timing-probe-interval --gossip-timing-probe-timeout --gossip-timing-push-pull-interval --gossip-timing-retransmit-mult --gossip-timing-suspicion-max-mult --gossip-timing-suspicion-mult --gossip-timing-tcp-timeout --gossip-udp-port --haproxy-accept-shares --haproxy-adopt --haproxy-backend --haproxy-backends --haproxy-config-file --haproxy-config-paths --haproxy-dry-run --haproxy-eject --haproxy-eject-slow --haproxy-grace --haproxy-inherit-default-server --haproxy-method --haproxy-mode --haproxy-prefer --haproxy-reconcile-interval --haproxy-removal-floor --haproxy-route-map --haproxy-server-options --haproxy-server-prefix --haproxy-shares --haproxy-socket --haproxy-state-file --haproxy-template --haproxy-verify --http --join --local --log-format --log-level --metrics-cloudwatch-interval --metrics-cloudwatch-namespace --node --node-ecs-tags --profile --proxy-domains --proxy-routes --require-token --rpc-bind --snapshot-dir --solicit-interval --stop-timeout --tag --trust-dir --trust-report-only --trust-revoked --trust-secret-file --trust-seeds -c --help" ;;
    help) words="task proxy sidecar health status members servers routes certificates events explain doctor token keys keygen event force-leave drain maint ready weight renew deploy wait share rollout config install help version" ;;
    health) words="--ready --timeout --help" ;;
    status) words="--watch --timeout --help" ;;
    members) words="--role --status --tag --join --help" ;;
    servers) words="--watch --tag --join --help" ;;
    routes) words="--remove --join --help" ;;
    certificates) words="--renew --help" ;;
    events) words="--follow --help" ;;
    explain) words="--help" ;;
    doctor) words="--diff --backend --join --help" ;;
    token) words="--route --backend --operator --expires --seed --name --join --help" ;;
    keys) words="list install use remove --help" ;;
    keygen) words="--help" ;;
    event) words="--coalesce --help" ;;
    force-leave) words="--prune --help" ;;
    drain) words="--message --stop --tag --backend --wait --timeout --yes --join --help" ;;
    maint) words="--message --stop --tag --backend --wait --timeout --yes --join --help" ;;
    ready) words="--tag --backend --wait --timeout --join --help" ;;
    weight) words="--join --help" ;;
    renew) words="--backend --tag --timeout --reload --join --help" ;;
    deploy) words="--count --probation --keep-old --rollback --steps --hold --min-requests --max-4xx-rise --max-3xx-rise --max-abort-rise --max-slowdown --slow-above --max-crashes --check --check-timeout --keep-clients --timeout --join --help" ;;
    wait) words="--backend --tag --serving --gone --timeout --join --help" ;;
    share) words="--clear --move-clients --timeout --join --help" ;;
    rollout) words="--steps --hold --min-requests --max-4xx-rise --max-3xx-rise --max-abort-rise --max-slowdown --slow-above --max-crashes --check --check-timeout --keep-clients --timeout --join --help" ;;
    config) words="check print reference check-env --help" ;;
    install) words="--help" ;;
    version) words="--help" ;;
    *) words="--acme-accept-terms --acme-ca-file --acme-dir --acme-dns --acme-dns-resolvers --acme-dns-wait --acme-eab-kid --acme-email --acme-server --acme-wildcards --advertise --allow --attach --backend --bind --control-socket --drain-timeout --etcd-ca-file --etcd-cert-file --etcd-endpoints --etcd-key-file --etcd-password-file --etcd-prefix --etcd-ttl --etcd-user --etcd-value --gossip-enabled --gossip-label --gossip-members-max --gossip-public-needs-key --gossip-reap-after --gossip-timing-awareness-max --gossip-timing-dead-gossip-time --gossip-timing-gossip-interval --gossip-timing-gossip-nodes --gossip-timing-indirect-checks --gossip-timing-probe-interval --gossip-timing-probe-timeout --gossip-timing-push-pull-interval --gossip-timing-retransmit-mult --gossip-timing-suspicion-max-mult --gossip-timing-suspicion-mult --gossip-timing-tcp-timeout --gossip-udp-port --haproxy-accept-shares --haproxy-adopt --haproxy-backend --haproxy-backends --haproxy-config-file --haproxy-config-paths --haproxy-dry-run --haproxy-eject --haproxy-eject-slow --haproxy-grace --haproxy-inherit-default-server --haproxy-method --haproxy-mode --haproxy-prefer --haproxy-reconcile-interval --haproxy-removal-floor --haproxy-route-map --haproxy-server-options --haproxy-server-prefix --haproxy-shares --haproxy-socket --haproxy-state-file --haproxy-template --haproxy-verify --health --health-any-of --health-min-proxies --http --join --listen --local --log-format --log-level --metrics-cloudwatch-interval --metrics-cloudwatch-namespace --node --node-ecs-tags --profile --protocol --proxy-access-log --proxy-auth --proxy-ca --proxy-certificates --proxy-default-certificate --proxy-dir --proxy-domains --proxy-error-pages --proxy-http --proxy-https --proxy-lines-backend --proxy-lines-defaults --proxy-lines-frontend --proxy-lines-global --proxy-lines-sections --proxy-memory-limit --proxy-proxy-protocol --proxy-roots-file --proxy-routes --proxy-trusted --ready --require-token --restart --route --route-option --rpc-bind --service --snapshot-dir --solicit-interval --stop-timeout --strip-prefix --tag --task-adaptive-weight --task-advertise-port --task-attach-timeout --task-backup --task-drain-on --task-refuse-unsafe-port --token-file --trust-dir --trust-report-only --trust-revoked --trust-secret-file --trust-seeds --warm-up --weight --worker --worker-backlog-wait --worker-before --worker-before-timeout --worker-dir --worker-env --worker-env-reload --worker-health-action --worker-health-command --worker-health-fall --worker-health-host --worker-health-interval --worker-health-port --worker-health-rise --worker-health-status --worker-health-timeout --worker-log --worker-on-hup --worker-probation --worker-ready-check-timeout --worker-ready-command --worker-ready-host --worker-ready-port --worker-ready-status --worker-ready-timeout --worker-renewal --worker-signal-scope --worker-socket --worker-stop-signal --worker-terminal" ;;
  esac
  case ${COMP_WORDS[1]} in
    members|servers|explain|force-leave|drain|maint|ready|weight|renew) [ "${word:0:1}" = - ] || words=$(shoal members 2>/dev/null | sed '1d; s/ .*//') ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}
complete -o default -F _shoal shoal
