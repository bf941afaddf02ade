#compdef shoal
# zsh completion of shoal
_shoal_members() {
  local -a names
  names=(${(f)"$(shoal members 2>/dev/null | sed '1d; s/ .*//')"})
  compadd -a names
}

_shoal() {
  local -a commands
  commands=(
    'task:run a worker and announce it'
    'proxy:run HAProxy for the routes of tasks'
    'sidecar:keep HAProxy'\''s servers in sync'
    'health:exit 0 or 1, for a health check'
    'status:show the state of each shoal on this host'
    'members:list the cluster members'
    'servers:show every server, and why it does not serve'
    'routes:show the routes, or where a URL goes'
    'certificates:show the certificates, or renew one'
    'events:show recent events'
    'explain:show why a server is in its state, or why a URL fails'
    'doctor:find problems and their fixes'
    'token:make, list or revoke tokens'
    'keys:change the keys of the cluster'
    'keygen:generate a key'
    'event:send an event to every member'
    'force-leave:mark a failed member as left'
    'drain:take tasks out of rotation gracefully'
    'maint:take tasks out of rotation'
    'ready:put tasks back into rotation'
    'weight:change the weight of a task'
    'renew:replace the workers of running tasks'
    'deploy:replace a backend'\''s tasks with a new version'
    'wait:wait until tasks serve, or are gone'
    'share:give tasks with a tag a share of the requests'
    'rollout:raise a share in steps, or roll back'
    'config:check and show the settings'
    'install:copy this program into a folder'
    'help:show the flags of a command'
    'version:show the version'
  )
  if (( CURRENT == 2 )); then
    _describe -t commands command commands
    return
  fi
  shift words
  (( CURRENT-- ))
  case $words[1] in
    task)
      _arguments \
        '--advertise[Address advertised to other members; auto follows the route to a seed.]:value:_files' \
        '*--allow[Networks that members may join from.]:value:_files' \
        '--attach[Attach to a server listening here, instead of running a command.]:value:_files' \
        '--backend[Backend to join.]:value:_files' \
        '--bind[Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.]:value:_files' \
        '--control-socket[Socket for shoal status and other commands; @ marks an abstract name.]:value:_files' \
        '--drain-timeout[Maximum time from SIGTERM to exit, if shorter than the platform allows.]:value:_files' \
        '--etcd-ca-file[CA certificates for verifying etcd.]:value:_files' \
        '--etcd-cert-file[Client certificate; requires etcd.key_file.]:value:_files' \
        '--etcd-endpoints[etcd v3 endpoints; https\:// for TLS.]:value:_files' \
        '--etcd-key-file[The client certificate'\''s private key.]:value:_files' \
        '--etcd-password-file[File containing the password of etcd.user.]:value:_files' \
        '--etcd-prefix[Folder of the servers'\'' keys; a task adds its node name.]:value:_files' \
        '--etcd-ttl[Lease TTL\: how long a dead task'\''s key remains.]:value:_files' \
        '--etcd-user[User for etcd authentication.]:value:_files' \
        '--etcd-value[Value format\: IP\:PORT, or JSON with backend, weight, state and tags.]:value:(address json)' \
        '--gossip-enabled[Enable gossip; if false, discovery uses etcd only.]:value:(false true)' \
        '--gossip-label[Members with different labels ignore each other; serf agents have none.]:value:_files' \
        '--gossip-members-max[Maximum cluster size; memory is reserved for it.]:value:_files' \
        '--gossip-public-needs-key[Without a key, ignore public addresses, except the seeds and gossip.allow.]:value:(false true)' \
        '--gossip-reap-after[How long failed and left members are remembered.]:value:_files' \
        '--gossip-timing-awareness-max[Maximum factor by which poor local health slows probing; 1 disables.]:value:_files' \
        '--gossip-timing-dead-gossip-time[How long failed members still receive gossip, so they can refute.]:value:_files' \
        '--gossip-timing-gossip-interval[Interval between gossip rounds.]:value:_files' \
        '--gossip-timing-gossip-nodes[Members contacted per round.]:value:_files' \
        '--gossip-timing-indirect-checks[Members asked for an indirect probe.]:value:_files' \
        '--gossip-timing-probe-interval[Interval between probes.]:value:_files' \
        '--gossip-timing-probe-timeout[Ack timeout before probing indirectly.]:value:_files' \
        '--gossip-timing-push-pull-interval[Interval between full state syncs.]:value:_files' \
        '--gossip-timing-retransmit-mult[Transmissions per message, times log10(members).]:value:_files' \
        '--gossip-timing-suspicion-max-mult[Maximum suspicion timeout, as a multiple of the minimum.]:value:_files' \
        '--gossip-timing-suspicion-mult[Minimum suspicion timeout, in probe intervals times log10(members).]:value:_files' \
        '--gossip-timing-tcp-timeout[Timeout of a full state sync.]:value:_files' \
        '--gossip-udp-port[UDP port, where a port mapping cannot have one container port for TCP and UDP.]:value:_files' \
        '--health[Health check; an unhealthy worker leaves rotation until it recovers.]:value:_files' \
        '--health-any-of[The task needs to pass HAProxy'\''s check in only one of these backends.]:value:_files' \
        '--health-min-proxies[HAProxies that must have the task in rotation before shoal health first passes; 0\: readiness suffices.]:value:_files' \
        '--http[Read-only HTTP server for metrics, health and status; a bare port binds loopback.]:value:_files' \
        '*--join[Addresses of members (seeds) through which to join the cluster.]:value:_files' \
        '--listen[The service'\''s port; 0 picks one, off is for a job worker. 0.0.0.0 keeps it open on public addresses.]:value:_files' \
        '--local[For one machine\: gossip and a task'\''s listener stay on loopback, and a task needs no --join.]:value:(false true)' \
        '--log-format[Log format; auto is text on a terminal, otherwise JSON.]:value:(auto text json)' \
        '--log-level[Minimum level to log.]:value:(debug info warn error)' \
        '--node[Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.]:value:_files' \
        '--node-ecs-tags[Take the default zone, version and ecs_task tags from ECS task metadata.]:value:(false true)' \
        '--profile[Timing profile; use the same on all members.]:value:(lan wan local)' \
        '--protocol[What HAProxy speaks to the worker\: h2 is for gRPC, and https for a worker with TLS.]:value:_files' \
        '--ready[Readiness check\: accept (auto), sd_notify, HTTP, TCP, a delay or a command.]:value:_files' \
        '--restart[When to restart an exited worker instead of exiting; the unit shoal-task@ has once-ready.]:value:(never on-failure always once-ready)' \
        '*--route[Requests that a proxy is to send to this task'\''s backend.]:value:_files' \
        '*--route-option[What the routes need, such as sticky=true, auth=NAME, redirect_from=HOST or timeout=5m.]:value:_files' \
        '--rpc-bind[serf RPC address; requires rpc.auth_key unless on loopback.]:value:_files' \
        '*--service[A listener with its own backends, instead of task.listen; only name is required.]:value:_files' \
        '--snapshot-dir[Directory for <role>.snapshot, serf'\''s file for rejoining after a restart.]:value:_files' \
        '--stop-timeout[The platform'\''s time between SIGTERM and SIGKILL; shoal uses all but 2 s.]:value:_files' \
        '--strip-prefix[Remove the route'\''s path from the start of each request'\''s path.]:value:(false true)' \
        '*--tag[Additional serf tags; role, state, shoal and wish are reserved.]:value:_files' \
        '--task-adaptive-weight[Lower the weight while connections wait to be accepted.]:value:(false true)' \
        '--task-advertise-port[Port for HAProxy to use, behind a port mapping.]:value:_files' \
        '--task-attach-timeout[Time for an attached server to become ready; then the task exits 75.]:value:_files' \
        '--task-backup[Get requests only while no other server can.]:value:(false true)' \
        '--task-drain-on[Signals that start a drain, besides SIGTERM and SIGINT.]:value:_files' \
        '--task-refuse-unsafe-port[Do not serve a route on a port in doubt, or a protected one on a port that cannot be closed.]:value:(false true)' \
        '--token-file[File with the token, instead of SHOAL_TOKEN.]:value:_files' \
        '--trust-dir[Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.]:value:_files' \
        '--warm-up[How long a new worker gets only as many requests as it keeps up with.]:value:_files' \
        '--weight[Server weight in HAProxy.]:value:_files' \
        '--worker[Worker command; {addr}, {port}, {fd} and {state_directory} are substituted, {{ is a brace.]:value:_files' \
        '--worker-backlog-wait[How long a crashed worker stays in rotation, queueing connections for its replacement.]:value:_files' \
        '--worker-before[Command that must succeed before the first start and each renewal.]:value:_files' \
        '--worker-before-timeout[Timeout of worker.before.]:value:_files' \
        '--worker-dir[Working directory of the worker and its checks.]:value:_files' \
        '--worker-env[Variables for the worker and its checks, with the placeholders of worker.command.]:value:_files' \
        '--worker-env-reload[replace\: a reload removes every variable that the service manager does not set.]:value:(merge replace)' \
        '--worker-health-action[Take an unhealthy worker out of rotation, or restart it.]:value:(withdraw restart)' \
        '--worker-health-command[Health command, run without a shell; 0 means healthy.]:value:_files' \
        '--worker-health-fall[Consecutive failures to become unhealthy.]:value:_files' \
        '--worker-health-host[Host header for HTTP health checks.]:value:_files' \
        '--worker-health-interval[Pause between health checks.]:value:_files' \
        '--worker-health-port[Port for HTTP or TCP health checks.]:value:_files' \
        '--worker-health-rise[Consecutive successes to become healthy.]:value:_files' \
        '--worker-health-status[Statuses that pass HTTP health checks.]:value:_files' \
        '--worker-health-timeout[Timeout of one health check.]:value:_files' \
        '--worker-log[wrap\: log each line of worker output as an event.]:value:(inherit wrap)' \
        '--worker-on-hup[On SIGHUP, start a new worker generation, or forward the signal.]:value:(renew forward)' \
        '--worker-probation[How long a new worker is watched before the old one is given up; 0s\: no probation.]:value:_files' \
        '--worker-ready-check-timeout[Timeout of one readiness check.]:value:_files' \
        '--worker-ready-command[Readiness command, run without a shell; 0 means ready.]:value:_files' \
        '--worker-ready-host[Host header for HTTP readiness checks.]:value:_files' \
        '--worker-ready-port[Port for HTTP or TCP readiness checks.]:value:_files' \
        '--worker-ready-status[Statuses that pass HTTP readiness checks.]:value:_files' \
        '--worker-ready-timeout[Startup timeout; then the task exits 75, or restarts the worker.]:value:_files' \
        '--worker-renewal[Start a new worker beside the old one, or stop the old one first; auto overlaps if it can.]:value:(auto overlap stop-first)' \
        '--worker-signal-scope[Signal the worker'\''s process group, or only its leader.]:value:(group leader)' \
        '--worker-socket[pass\: the worker inherits the listener; reserve\: it binds PORT; auto\: shoal finds out.]:value:(auto pass reserve reserve-close)' \
        '--worker-stop-signal[Signal that stops the worker; nginx needs SIGQUIT.]:value:_files' \
        '--worker-terminal[Let the worker read shoal'\''s terminal; Ctrl-C still drains.]:value:(false true)' \
        '-c[Settings file]:file:_files' --help '*::worker:_normal' ;;
    proxy)
      _arguments \
        '--acme-accept-terms[Accept the certificate authority'\''s terms of service.]:value:(false true)' \
        '--acme-ca-file[CA certificates for verifying acme.server.]:value:_files' \
        '--acme-dir[Directory for the account and its certificates; several proxies share one.]:value:_files' \
        '--acme-dns[Prove control of a host through this DNS provider of lego'\''s.]:value:_files' \
        '--acme-dns-resolvers[DNS servers that show lego the public zone.]:value:_files' \
        '--acme-dns-wait[Wait this long for a new DNS record, instead of looking for it.]:value:_files' \
        '--acme-eab-kid[Key ID of an external account binding.]:value:_files' \
        '--acme-email[Order certificates with lego, for this account.]:value:_files' \
        '--acme-server[The certificate authority'\''s ACME directory.]:value:_files' \
        '--acme-wildcards[Wildcards to order in place of the hosts that they cover.]:value:_files' \
        '--advertise[Address advertised to other members; auto follows the route to a seed.]:value:_files' \
        '*--allow[Networks that members may join from.]:value:_files' \
        '--bind[Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.]:value:_files' \
        '--control-socket[Socket for shoal status and other commands; @ marks an abstract name.]:value:_files' \
        '--drain-timeout[Maximum time from SIGTERM to exit, if shorter than the platform allows.]:value:_files' \
        '--etcd-ca-file[CA certificates for verifying etcd.]:value:_files' \
        '--etcd-cert-file[Client certificate; requires etcd.key_file.]:value:_files' \
        '--etcd-endpoints[etcd v3 endpoints; https\:// for TLS.]:value:_files' \
        '--etcd-key-file[The client certificate'\''s private key.]:value:_files' \
        '--etcd-password-file[File containing the password of etcd.user.]:value:_files' \
        '--etcd-prefix[Folder of the servers'\'' keys; a task adds its node name.]:value:_files' \
        '--etcd-user[User for etcd authentication.]:value:_files' \
        '--gossip-enabled[Enable gossip; if false, discovery uses etcd only.]:value:(false true)' \
        '--gossip-label[Members with different labels ignore each other; serf agents have none.]:value:_files' \
        '--gossip-members-max[Maximum cluster size; memory is reserved for it.]:value:_files' \
        '--gossip-public-needs-key[Without a key, ignore public addresses, except the seeds and gossip.allow.]:value:(false true)' \
        '--gossip-reap-after[How long failed and left members are remembered.]:value:_files' \
        '--gossip-timing-awareness-max[Maximum factor by which poor local health slows probing; 1 disables.]:value:_files' \
        '--gossip-timing-dead-gossip-time[How long failed members still receive gossip, so they can refute.]:value:_files' \
        '--gossip-timing-gossip-interval[Interval between gossip rounds.]:value:_files' \
        '--gossip-timing-gossip-nodes[Members contacted per round.]:value:_files' \
        '--gossip-timing-indirect-checks[Members asked for an indirect probe.]:value:_files' \
        '--gossip-timing-probe-interval[Interval between probes.]:value:_files' \
        '--gossip-timing-probe-timeout[Ack timeout before probing indirectly.]:value:_files' \
        '--gossip-timing-push-pull-interval[Interval between full state syncs.]:value:_files' \
        '--gossip-timing-retransmit-mult[Transmissions per message, times log10(members).]:value:_files' \
        '--gossip-timing-suspicion-max-mult[Maximum suspicion timeout, as a multiple of the minimum.]:value:_files' \
        '--gossip-timing-suspicion-mult[Minimum suspicion timeout, in probe intervals times log10(members).]:value:_files' \
        '--gossip-timing-tcp-timeout[Timeout of a full state sync.]:value:_files' \
        '--gossip-udp-port[UDP port, where a port mapping cannot have one container port for TCP and UDP.]:value:_files' \
        '--haproxy-accept-shares[Apply and forward rules from shoal share and shoal rollout.]:value:(false true)' \
        '--haproxy-adopt[Unmanaged servers that shoal may replace and delete if they have a task'\''s address.]:value:_files' \
        '--haproxy-backend[Backend for tasks that name none.]:value:_files' \
        '--haproxy-backends[Backends that tasks may join.]:value:_files' \
        '--haproxy-eject[Temporarily eject servers that hang, or fail far more requests than their peers.]:value:(false true)' \
        '--haproxy-eject-slow[Temporarily eject servers slower than this and ten times slower than their peers; 0s\: never.]:value:_files' \
        '--haproxy-grace[How long a failed task'\''s server stays in maintenance before deletion.]:value:_files' \
        '--haproxy-inherit-default-server[Apply the backend'\''s default-server options to added servers.]:value:(false true)' \
        '--haproxy-prefer[Prefer tasks whose value for this tag matches the sidecar'\''s.]:value:_files' \
        '--haproxy-reconcile-interval[Interval between full reconciliations with HAProxy.]:value:_files' \
        '--haproxy-removal-floor[Part of a backend'\''s servers that stays in rotation when tasks fail, unless they refuse connections.]:value:_files' \
        '--haproxy-server-options[Options appended to add server.]:value:_files' \
        '--haproxy-server-prefix[Name prefix of the servers that shoal manages; see also haproxy.adopt.]:value:_files' \
        '--haproxy-shares[Rules that give tagged tasks a share of the requests. shoal share overrides them.]:value:_files' \
        '--haproxy-state-file[Saves the servers, to restore them after a restart.]:value:_files' \
        '--haproxy-verify[Test before enabling a server\: one connection, HAProxy'\''s health check, or none.]:value:(connect check none)' \
        '--http[Read-only HTTP server for metrics, health and status; a bare port binds loopback.]:value:_files' \
        '*--join[Addresses of members (seeds) through which to join the cluster.]:value:_files' \
        '--local[For one machine\: gossip and a task'\''s listener stay on loopback, and a task needs no --join.]:value:(false true)' \
        '--log-format[Log format; auto is text on a terminal, otherwise JSON.]:value:(auto text json)' \
        '--log-level[Minimum level to log.]:value:(debug info warn error)' \
        '--metrics-cloudwatch-interval[Time that each line of CloudWatch metrics covers; it must divide a minute.]:value:_files' \
        '--metrics-cloudwatch-namespace[Write each backend'\''s traffic to stderr as CloudWatch metrics in this namespace.]:value:_files' \
        '--node[Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.]:value:_files' \
        '--node-ecs-tags[Take the default zone, version and ecs_task tags from ECS task metadata.]:value:(false true)' \
        '--profile[Timing profile; use the same on all members.]:value:(lan wan local)' \
        '--proxy-access-log[Log each request to stdout.]:value:(false true)' \
        '*--proxy-auth[Names for the route option auth\: "basic FILE", "basic USER\:HASH" or "forward URL".]:value:_files' \
        '--proxy-ca[Issue certificates from an authority of the proxy'\''s own.]:value:(off local)' \
        '--proxy-certificates[Directory of PEM files; changes are loaded without a reload.]:value:_files' \
        '--proxy-default-certificate[Clients that send no host name (SNI) get this host'\''s certificate.]:value:_files' \
        '--proxy-dir[Directory for all state; one for each proxy.]:value:_files' \
        '*--proxy-domains[Tasks may claim these hosts and their subdomains.]:value:_files' \
        '--proxy-error-pages[Directory of pages such as 503.html and maintenance.html.]:value:_files' \
        '--proxy-http[Where HTTP is served.]:value:_files' \
        '--proxy-https[Where HTTPS is served.]:value:_files' \
        '--proxy-lines-backend[Lines for every backend.]:value:_files' \
        '--proxy-lines-defaults[Lines for HAProxy'\''s defaults section.]:value:_files' \
        '--proxy-lines-frontend[Lines for the frontend.]:value:_files' \
        '--proxy-lines-global[Lines for HAProxy'\''s global section.]:value:_files' \
        '--proxy-lines-sections[Whole sections to add to HAProxy'\''s configuration.]:value:_files' \
        '--proxy-memory-limit[Memory for shoal and HAProxy, or off; auto is 3/4 of the machine'\''s or cgroup'\''s.]:value:_files' \
        '--proxy-proxy-protocol[Connections from proxy.trusted begin with a PROXY protocol header.]:value:(false true)' \
        '--proxy-roots-file[Private CAs that clients trust, for shoal'\''s own checks.]:value:_files' \
        '*--proxy-routes[Routes that win over those of tasks.]:value:_files' \
        '*--proxy-trusted[Load balancers that may name the client and its scheme.]:value:_files' \
        '--require-token[Obey only tasks and commands that have a token from shoal token.]:value:(false true)' \
        '--rpc-bind[serf RPC address; requires rpc.auth_key unless on loopback.]:value:_files' \
        '--snapshot-dir[Directory for <role>.snapshot, serf'\''s file for rejoining after a restart.]:value:_files' \
        '--solicit-interval[Interval for asking unconfirmed tasks to announce again.]:value:_files' \
        '--stop-timeout[The platform'\''s time between SIGTERM and SIGKILL; shoal uses all but 2 s.]:value:_files' \
        '*--tag[Additional serf tags; role, state, shoal and wish are reserved.]:value:_files' \
        '--trust-dir[Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.]:value:_files' \
        '--trust-report-only[Accept tokens, but only report who would be refused without one.]:value:(false true)' \
        '--trust-revoked[Tokens to refuse, for proxies that keep no files.]:value:_files' \
        '--trust-secret-file[File with a secret on each line, instead of trust.secret.]:value:_files' \
        '--trust-seeds[Addresses through which the holders of new tokens join.]:value:_files' \
        '-c[Settings file]:file:_files' --print --help ;;
    sidecar)
      _arguments \
        '--advertise[Address advertised to other members; auto follows the route to a seed.]:value:_files' \
        '*--allow[Networks that members may join from.]:value:_files' \
        '--bind[Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.]:value:_files' \
        '--control-socket[Socket for shoal status and other commands; @ marks an abstract name.]:value:_files' \
        '--drain-timeout[Maximum time from SIGTERM to exit, if shorter than the platform allows.]:value:_files' \
        '--etcd-ca-file[CA certificates for verifying etcd.]:value:_files' \
        '--etcd-cert-file[Client certificate; requires etcd.key_file.]:value:_files' \
        '--etcd-endpoints[etcd v3 endpoints; https\:// for TLS.]:value:_files' \
        '--etcd-key-file[The client certificate'\''s private key.]:value:_files' \
        '--etcd-password-file[File containing the password of etcd.user.]:value:_files' \
        '--etcd-prefix[Folder of the servers'\'' keys; a task adds its node name.]:value:_files' \
        '--etcd-user[User for etcd authentication.]:value:_files' \
        '--gossip-enabled[Enable gossip; if false, discovery uses etcd only.]:value:(false true)' \
        '--gossip-label[Members with different labels ignore each other; serf agents have none.]:value:_files' \
        '--gossip-members-max[Maximum cluster size; memory is reserved for it.]:value:_files' \
        '--gossip-public-needs-key[Without a key, ignore public addresses, except the seeds and gossip.allow.]:value:(false true)' \
        '--gossip-reap-after[How long failed and left members are remembered.]:value:_files' \
        '--gossip-timing-awareness-max[Maximum factor by which poor local health slows probing; 1 disables.]:value:_files' \
        '--gossip-timing-dead-gossip-time[How long failed members still receive gossip, so they can refute.]:value:_files' \
        '--gossip-timing-gossip-interval[Interval between gossip rounds.]:value:_files' \
        '--gossip-timing-gossip-nodes[Members contacted per round.]:value:_files' \
        '--gossip-timing-indirect-checks[Members asked for an indirect probe.]:value:_files' \
        '--gossip-timing-probe-interval[Interval between probes.]:value:_files' \
        '--gossip-timing-probe-timeout[Ack timeout before probing indirectly.]:value:_files' \
        '--gossip-timing-push-pull-interval[Interval between full state syncs.]:value:_files' \
        '--gossip-timing-retransmit-mult[Transmissions per message, times log10(members).]:value:_files' \
        '--gossip-timing-suspicion-max-mult[Maximum suspicion timeout, as a multiple of the minimum.]:value:_files' \
        '--gossip-timing-suspicion-mult[Minimum suspicion timeout, in probe intervals times log10(members).]:value:_files' \
        '--gossip-timing-tcp-timeout[Timeout of a full state sync.]:value:_files' \
        '--gossip-udp-port[UDP port, where a port mapping cannot have one container port for TCP and UDP.]:value:_files' \
        '--haproxy-accept-shares[Apply and forward rules from shoal share and shoal rollout.]:value:(false true)' \
        '--haproxy-adopt[Unmanaged servers that shoal may replace and delete if they have a task'\''s address.]:value:_files' \
        '--haproxy-backend[Backend for tasks that name none.]:value:_files' \
        '--haproxy-backends[Backends that tasks may join.]:value:_files' \
        '--haproxy-config-file[File rendered from haproxy.template.]:value:_files' \
        '--haproxy-config-paths[HAProxy'\''s -f files and directories, in order, as the sidecar sees them.]:value:_files' \
        '--haproxy-dry-run[Log changes instead of sending them to HAProxy.]:value:(false true)' \
        '--haproxy-eject[Temporarily eject servers that hang, or fail far more requests than their peers.]:value:(false true)' \
        '--haproxy-eject-slow[Temporarily eject servers slower than this and ten times slower than their peers; 0s\: never.]:value:_files' \
        '--haproxy-grace[How long a failed task'\''s server stays in maintenance before deletion.]:value:_files' \
        '--haproxy-inherit-default-server[Apply the backend'\''s default-server options to added servers.]:value:(false true)' \
        '--haproxy-method[Add dynamic servers, or fill server-template slots; auto prefers dynamic.]:value:(auto dynamic slots)' \
        '--haproxy-mode[Update servers through the socket, by file and reload, or by file only.]:value:(runtime reload render)' \
        '--haproxy-prefer[Prefer tasks whose value for this tag matches the sidecar'\''s.]:value:_files' \
        '--haproxy-reconcile-interval[Interval between full reconciliations with HAProxy.]:value:_files' \
        '--haproxy-removal-floor[Part of a backend'\''s servers that stays in rotation when tasks fail, unless they refuse connections.]:value:_files' \
        '--haproxy-route-map[Map file for the tasks'\'' routes. Write its path as haproxy.cfg does.]:value:_files' \
        '--haproxy-server-options[Options appended to add server.]:value:_files' \
        '--haproxy-server-prefix[Name prefix of the servers that shoal manages; see also haproxy.adopt.]:value:_files' \
        '--haproxy-shares[Rules that give tagged tasks a share of the requests. shoal share overrides them.]:value:_files' \
        '*--haproxy-socket[HAProxy runtime socket, level admin; one per HAProxy, up to 8.]:value:_files' \
        '--haproxy-state-file[Saves the servers, to restore them after a restart.]:value:_files' \
        '--haproxy-template[haproxy.cfg with a marker where the servers belong.]:value:_files' \
        '--haproxy-verify[Test before enabling a server\: one connection, HAProxy'\''s health check, or none.]:value:(connect check none)' \
        '--http[Read-only HTTP server for metrics, health and status; a bare port binds loopback.]:value:_files' \
        '*--join[Addresses of members (seeds) through which to join the cluster.]:value:_files' \
        '--local[For one machine\: gossip and a task'\''s listener stay on loopback, and a task needs no --join.]:value:(false true)' \
        '--log-format[Log format; auto is text on a terminal, otherwise JSON.]:value:(auto text json)' \
        '--log-level[Minimum level to log.]:value:(debug info warn error)' \
        '--metrics-cloudwatch-interval[Time that each line of CloudWatch metrics covers; it must divide a minute.]:value:_files' \
        '--metrics-cloudwatch-namespace[Write each backend'\''s traffic to stderr as CloudWatch metrics in this namespace.]:value:_files' \
        '--node[Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.]:value:_files' \
        '--node-ecs-tags[Take the default zone, version and ecs_task tags from ECS task metadata.]:value:(false true)' \
        '--profile[Timing profile; use the same on all members.]:value:(lan wan local)' \
        '*--proxy-domains[Tasks may claim these hosts and their subdomains.]:value:_files' \
        '*--proxy-routes[Routes that win over those of tasks.]:value:_files' \
        '--require-token[Obey only tasks and commands that have a token from shoal token.]:value:(false true)' \
        '--rpc-bind[serf RPC address; requires rpc.auth_key unless on loopback.]:value:_files' \
        '--snapshot-dir[Directory for <role>.snapshot, serf'\''s file for rejoining after a restart.]:value:_files' \
        '--solicit-interval[Interval for asking unconfirmed tasks to announce again.]:value:_files' \
        '--stop-timeout[The platform'\''s time between SIGTERM and SIGKILL; shoal uses all but 2 s.]:value:_files' \
        '*--tag[Additional serf tags; role, state, shoal and wish are reserved.]:value:_files' \
        '--trust-dir[Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.]:value:_files' \
        '--trust-report-only[Accept tokens, but only report who would be refused without one.]:value:(false true)' \
        '--trust-revoked[Tokens to refuse, for proxies that keep no files.]:value:_files' \
        '--trust-secret-file[File with a secret on each line, instead of trust.secret.]:value:_files' \
        '--trust-seeds[Addresses through which the holders of new tokens join.]:value:_files' \
        '-c[Settings file]:file:_files' --help '*::HAProxy:_normal' ;;
    help) _describe -t commands command commands ;;
    health) _arguments --ready --timeout --help ;;
    status) _arguments --watch --timeout --help ;;
    members) _arguments --role --status --tag --join --help '*:member:_shoal_members' ;;
    servers) _arguments --watch --tag --join --help '*:member:_shoal_members' ;;
    routes) _arguments --remove --join --help ;;
    certificates) _arguments --renew --help ;;
    events) _arguments --follow --help ;;
    explain) _arguments --help '*:member:_shoal_members' ;;
    doctor) _arguments --diff --backend --join --help '*:file:_files' ;;
    token) _arguments --route --backend --operator --expires --seed --name --join --help ;;
    keys) _arguments --help '1:what:(list install use remove)' ;;
    keygen) _arguments --help ;;
    event) _arguments --coalesce --help ;;
    force-leave) _arguments --prune --help '*:member:_shoal_members' ;;
    drain) _arguments --message --stop --tag --backend --wait --timeout --yes --join --help '*:member:_shoal_members' ;;
    maint) _arguments --message --stop --tag --backend --wait --timeout --yes --join --help '*:member:_shoal_members' ;;
    ready) _arguments --tag --backend --wait --timeout --join --help '*:member:_shoal_members' ;;
    weight) _arguments --join --help '*:member:_shoal_members' ;;
    renew) _arguments --backend --tag --timeout --reload --join --help '*:member:_shoal_members' ;;
    deploy) _arguments --count --probation --keep-old --rollback --steps --hold --min-requests --max-4xx-rise --max-3xx-rise --max-abort-rise --max-slowdown --slow-above --max-crashes --check --check-timeout --keep-clients --timeout --join --help ;;
    wait) _arguments --backend --tag --serving --gone --timeout --join --help ;;
    share) _arguments --clear --move-clients --timeout --join --help ;;
    rollout) _arguments --steps --hold --min-requests --max-4xx-rise --max-3xx-rise --max-abort-rise --max-slowdown --slow-above --max-crashes --check --check-timeout --keep-clients --timeout --join --help ;;
    config) _arguments --help '1:what:(check print reference check-env)' ;;
    install) _arguments --help ;;
    version) _arguments --help ;;
  esac
}

_shoal "$@"
