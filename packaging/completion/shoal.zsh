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
    'sidecar:keep HAProxy'\''s servers true'
    'health:exit 0 or 1, for a health check'
    'status:show how a running shoal is'
    'members:show the cluster'
    'servers:show every server, and why it does not serve'
    'events:show what has happened'
    'explain:say why a task is where it is'
    'doctor:say what is wrong here, and the fix'
    'keys:change the keys of the cluster'
    'keygen:make a key'
    'event:send an event to every member'
    'force-leave:call a failed member gone for good'
    'drain:take tasks out of rotation, softly'
    'maint:take tasks out of rotation'
    'ready:take them back'
    'weight:change the weight of a task'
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
        '--advertise[The address that other members connect to; auto\: that of the route to a seed.]:value:_files' \
        '*--allow[Addresses that may be a member.]:value:_files' \
        '--attach[Where a server listens that shoal does not start; instead of a command.]:value:_files' \
        '--backend[The backend to join.]:value:_files' \
        '--bind[Where gossip listens, UDP and TCP; \[\:\:\] takes both families, and is the default on an IPv6-only host.]:value:_files' \
        '--control-socket[Where shoal members, shoal keys and the like reach this process; @ is an abstract name.]:value:_files' \
        '--drain-timeout[Longest time from SIGTERM to exit, if it should be less than the platform allows.]:value:_files' \
        '--etcd-ca-file[The certificate authorities for etcd'\''s certificate, for https\://.]:value:_files' \
        '--etcd-cert-file[The client certificate that etcd is shown; with etcd.key_file.]:value:_files' \
        '--etcd-endpoints[Members of an etcd v3 cluster that keeps the backends; https\:// for TLS.]:value:_files' \
        '--etcd-key-file[The client certificate'\''s private key.]:value:_files' \
        '--etcd-password-file[The file that holds the user'\''s password.]:value:_files' \
        '--etcd-prefix[Keys below it are backends; a task'\''s own is PREFIX and its node'\''s name.]:value:_files' \
        '--etcd-ttl[How long the key of a task that died stays in etcd.]:value:_files' \
        '--etcd-user[etcd'\''s user, where it asks for one; etcd.password_file has the password.]:value:_files' \
        '--etcd-value[What a task writes\: IP\:PORT alone, or JSON with its backend, weight and state.]:value:(address json)' \
        '--gossip-enabled[false\: no gossip at all; tasks and sidecars meet in etcd alone.]:value:(false true)' \
        '--gossip-label[Members with different labels ignore each other; serf agents have none.]:value:_files' \
        '--gossip-members-max[Members that memory is reserved for; above it they are refused and counted.]:value:_files' \
        '--gossip-reap-after[Failed and left members are forgotten after this.]:value:_files' \
        '--gossip-timing-awareness-max[How far bad local health may stretch the probe timings; 1 is off.]:value:_files' \
        '--gossip-timing-dead-gossip-time[How long dead members still get gossip, so that a living one can object.]:value:_files' \
        '--gossip-timing-gossip-interval[Time between two rounds of gossip.]:value:_files' \
        '--gossip-timing-gossip-nodes[Members told in one round.]:value:_files' \
        '--gossip-timing-indirect-checks[Members asked to probe for us when an ack is late.]:value:_files' \
        '--gossip-timing-probe-interval[Time between two probes.]:value:_files' \
        '--gossip-timing-probe-timeout[Wait for an ack before others are asked to probe.]:value:_files' \
        '--gossip-timing-push-pull-interval[Time between two full exchanges of state.]:value:_files' \
        '--gossip-timing-retransmit-mult[How often each message is sent, times log10 of the members.]:value:_files' \
        '--gossip-timing-suspicion-max-mult[Longest suspicion, in shortest ones.]:value:_files' \
        '--gossip-timing-suspicion-mult[Shortest suspicion, in probe intervals per log10 of the members.]:value:_files' \
        '--gossip-timing-tcp-timeout[Longest full exchange of state.]:value:_files' \
        '--health[Watches the ready worker; unhealthy, it is out of rotation until it recovers.]:value:_files' \
        '--health-min-proxies[shoal health\: red until the task has been in rotation in so many HAProxies at once; 0\: until it is ready.]:value:_files' \
        '--http[Metrics, health, status and a page over HTTP; a port alone\: for this machine. It only reads.]:value:_files' \
        '*--join[Seeds\: members to join the cluster through.]:value:_files' \
        '--listen[The service socket, given to the worker; port 0\: any free port.]:value:_files' \
        '--log-format[auto\: text on a terminal, else JSON.]:value:(auto text json)' \
        '--log-level[Lines below it are not written.]:value:(debug info warn error)' \
        '--node[Name in the cluster; must differ at each start.]:value:_files' \
        '--node-ecs-tags[On ECS\: the tags zone and version come from the task'\''s metadata, unless node.tags has them.]:value:(false true)' \
        '--profile[Set of timings; use the same on all members.]:value:(lan wan local)' \
        '--ready[Ready when it accepts (auto), and has said READY=1, had its time, or passes a check.]:value:_files' \
        '--restart[Whether a worker that has ended is restarted, instead of ending the task.]:value:(never on-failure always)' \
        '--rpc-bind[serf'\''s own RPC, for serf members -rpc-addr=...; beyond loopback it needs rpc.auth_key.]:value:_files' \
        '*--service[A listening socket with its own backends, instead of task.listen; only name is needed.]:value:_files' \
        '--snapshot-dir[Keeps <role>.snapshot there, serf'\''s file, to find the members again after a restart.]:value:_files' \
        '--stop-timeout[Time that the platform allows between SIGTERM and SIGKILL; shoal uses all but 2 s.]:value:_files' \
        '*--tag[Further serf tags; role, state, shoal and wish are shoal'\''s own.]:value:_files' \
        '--task-adaptive-weight[Lowers the weight while connections wait to be accepted.]:value:(false true)' \
        '--task-advertise-port[The service port that the proxy must use, where it differs.]:value:_files' \
        '--task-drain-on[Further signals that drain as SIGTERM does, for platforms that stop with another one.]:value:_files' \
        '--weight[Weight in HAProxy, 1 to 256.]:value:_files' \
        '--worker[The worker; {addr}, {port}, {fd} are filled in, {{ is a brace.]:value:_files' \
        '--worker-backlog-wait[How long a crashed worker stays in rotation; clients wait for the new one meanwhile.]:value:_files' \
        '--worker-health-action[An unhealthy worker is taken out of rotation, or restarted.]:value:(withdraw restart)' \
        '--worker-health-command[A program that exits with 0 while the worker is healthy; no shell.]:value:_files' \
        '--worker-health-fall[Failures in a row that make a worker unhealthy.]:value:_files' \
        '--worker-health-host[The Host header of an http\: health check.]:value:_files' \
        '--worker-health-interval[Time from the end of one health check to the next.]:value:_files' \
        '--worker-health-port[Where an http\: or tcp health check connects.]:value:_files' \
        '--worker-health-rise[Successes in a row that bring an unhealthy worker back.]:value:_files' \
        '--worker-health-status[The statuses with which an http\: health check passes.]:value:_files' \
        '--worker-health-timeout[An answer later than this is a failure.]:value:_files' \
        '--worker-log[wrap\: each line that the worker writes becomes a line of shoal'\''s own log.]:value:(inherit wrap)' \
        '--worker-on-hup[SIGHUP starts a new generation of the worker, or is passed on to it.]:value:(renew forward)' \
        '--worker-ready-check-timeout[Time for one ready check; a command is killed then.]:value:_files' \
        '--worker-ready-command[A program that exits with 0 once the worker is ready; no shell.]:value:_files' \
        '--worker-ready-host[The Host header of an http\: ready check.]:value:_files' \
        '--worker-ready-port[Where an http\: or tcp ready check connects.]:value:_files' \
        '--worker-ready-status[The statuses with which an http\: ready check passes.]:value:_files' \
        '--worker-ready-timeout[A worker that is not ready by then is stopped; the task exits 75, or restarts it.]:value:_files' \
        '--worker-signal-scope[Who gets the worker'\''s signals\: its process group, or only the worker.]:value:(group leader)' \
        '--worker-socket[pass\: the worker inherits the listener; else it binds SHOAL_PORT itself.]:value:(pass reserve reserve-close)' \
        '--worker-stop-signal[Asks the worker to stop; nginx wants SIGQUIT.]:value:_files' \
        '--worker-terminal[The worker may read the terminal that shoal was started on; Ctrl-C still drains.]:value:(false true)' \
        '-c[Settings file]:file:_files' --help '*::worker:_normal' ;;
    sidecar)
      _arguments \
        '--advertise[The address that other members connect to; auto\: that of the route to a seed.]:value:_files' \
        '*--allow[Addresses that may be a member.]:value:_files' \
        '--bind[Where gossip listens, UDP and TCP; \[\:\:\] takes both families, and is the default on an IPv6-only host.]:value:_files' \
        '--control-socket[Where shoal members, shoal keys and the like reach this process; @ is an abstract name.]:value:_files' \
        '--drain-timeout[Longest time from SIGTERM to exit, if it should be less than the platform allows.]:value:_files' \
        '--etcd-ca-file[The certificate authorities for etcd'\''s certificate, for https\://.]:value:_files' \
        '--etcd-cert-file[The client certificate that etcd is shown; with etcd.key_file.]:value:_files' \
        '--etcd-endpoints[Members of an etcd v3 cluster that keeps the backends; https\:// for TLS.]:value:_files' \
        '--etcd-key-file[The client certificate'\''s private key.]:value:_files' \
        '--etcd-password-file[The file that holds the user'\''s password.]:value:_files' \
        '--etcd-prefix[Keys below it are backends; a task'\''s own is PREFIX and its node'\''s name.]:value:_files' \
        '--etcd-user[etcd'\''s user, where it asks for one; etcd.password_file has the password.]:value:_files' \
        '--gossip-enabled[false\: no gossip at all; tasks and sidecars meet in etcd alone.]:value:(false true)' \
        '--gossip-label[Members with different labels ignore each other; serf agents have none.]:value:_files' \
        '--gossip-members-max[Members that memory is reserved for; above it they are refused and counted.]:value:_files' \
        '--gossip-reap-after[Failed and left members are forgotten after this.]:value:_files' \
        '--gossip-timing-awareness-max[How far bad local health may stretch the probe timings; 1 is off.]:value:_files' \
        '--gossip-timing-dead-gossip-time[How long dead members still get gossip, so that a living one can object.]:value:_files' \
        '--gossip-timing-gossip-interval[Time between two rounds of gossip.]:value:_files' \
        '--gossip-timing-gossip-nodes[Members told in one round.]:value:_files' \
        '--gossip-timing-indirect-checks[Members asked to probe for us when an ack is late.]:value:_files' \
        '--gossip-timing-probe-interval[Time between two probes.]:value:_files' \
        '--gossip-timing-probe-timeout[Wait for an ack before others are asked to probe.]:value:_files' \
        '--gossip-timing-push-pull-interval[Time between two full exchanges of state.]:value:_files' \
        '--gossip-timing-retransmit-mult[How often each message is sent, times log10 of the members.]:value:_files' \
        '--gossip-timing-suspicion-max-mult[Longest suspicion, in shortest ones.]:value:_files' \
        '--gossip-timing-suspicion-mult[Shortest suspicion, in probe intervals per log10 of the members.]:value:_files' \
        '--gossip-timing-tcp-timeout[Longest full exchange of state.]:value:_files' \
        '--haproxy-accept-shares[Rules that shoal share and shoal rollout set are applied and passed on.]:value:(false true)' \
        '--haproxy-adopt[Servers not made by shoal that it may replace where they have a task'\''s address.]:value:_files' \
        '--haproxy-backend[The backend for a task that names none.]:value:_files' \
        '--haproxy-backends[Backends that tasks may join.]:value:_files' \
        '--haproxy-config-file[The file that is written from haproxy.template with the servers in it.]:value:_files' \
        '--haproxy-config-paths[HAProxy'\''s files and directories in the order of its -f, by the paths that the sidecar can read.]:value:_files' \
        '--haproxy-dry-run[Logs the commands that HAProxy would get, and sends none.]:value:(false true)' \
        '--haproxy-eject[A server that fails far more requests than its peers, or answers none, leaves rotation for a while.]:value:(false true)' \
        '--haproxy-grace[How long a failed task'\''s server stays in maintenance before it is deleted.]:value:_files' \
        '--haproxy-inherit-default-server[Added servers also get the options of their backend'\''s default-server lines.]:value:(false true)' \
        '--haproxy-method[Servers are added, or slots of server-template filled; auto\: where none can be added.]:value:(auto dynamic slots)' \
        '--haproxy-mode[Servers are set through the socket; by a written file and a reload; or only written.]:value:(runtime reload render)' \
        '--haproxy-prefer[Requests stay with tasks that have the sidecar'\''s own value of this tag.]:value:_files' \
        '--haproxy-reconcile-interval[Time between two full comparisons with HAProxy'\''s table.]:value:_files' \
        '--haproxy-removal-floor[Share of a backend that stays in rotation although its tasks failed, unless they refuse connections.]:value:_files' \
        '--haproxy-server-options[Appended to add server; keywords from a list, values checked.]:value:_files' \
        '--haproxy-server-prefix[Names of shoal'\''s own servers begin with it; others are never changed.]:value:_files' \
        '--haproxy-shares[Rules for shares of requests, in force while no command has set one.]:value:_files' \
        '*--haproxy-socket[HAProxy'\''s runtime socket, level admin; up to 8, one for each HAProxy.]:value:_files' \
        '--haproxy-state-file[The last known servers, used after a restart until gossip has found the tasks.]:value:_files' \
        '--haproxy-template[haproxy.cfg with a marker where the servers belong.]:value:_files' \
        '--haproxy-verify[Before the first request\: connect once, wait for HAProxy'\''s own check, or nothing.]:value:(connect check none)' \
        '--http[Metrics, health, status and a page over HTTP; a port alone\: for this machine. It only reads.]:value:_files' \
        '*--join[Seeds\: members to join the cluster through.]:value:_files' \
        '--log-format[auto\: text on a terminal, else JSON.]:value:(auto text json)' \
        '--log-level[Lines below it are not written.]:value:(debug info warn error)' \
        '--node[Name in the cluster; must differ at each start.]:value:_files' \
        '--node-ecs-tags[On ECS\: the tags zone and version come from the task'\''s metadata, unless node.tags has them.]:value:(false true)' \
        '--profile[Set of timings; use the same on all members.]:value:(lan wan local)' \
        '--rpc-bind[serf'\''s own RPC, for serf members -rpc-addr=...; beyond loopback it needs rpc.auth_key.]:value:_files' \
        '--snapshot-dir[Keeps <role>.snapshot there, serf'\''s file, to find the members again after a restart.]:value:_files' \
        '--solicit-interval[How often tasks whose announcement is not confirmed are asked for it again.]:value:_files' \
        '--stop-timeout[Time that the platform allows between SIGTERM and SIGKILL; shoal uses all but 2 s.]:value:_files' \
        '*--tag[Further serf tags; role, state, shoal and wish are shoal'\''s own.]:value:_files' \
        '-c[Settings file]:file:_files' --help '*::HAProxy:_normal' ;;
    help) _describe -t commands command commands ;;
    health) _arguments --ready --timeout --help ;;
    status) _arguments --watch --timeout --help ;;
    members) _arguments --role --status --tag --join --help '*:member:_shoal_members' ;;
    servers) _arguments --watch --tag --join --help '*:member:_shoal_members' ;;
    events) _arguments --follow --help ;;
    explain) _arguments --help '*:member:_shoal_members' ;;
    doctor) _arguments --help ;;
    keys) _arguments --help '1:what:(list install use remove)' ;;
    keygen) _arguments --help ;;
    event) _arguments --coalesce --help ;;
    force-leave) _arguments --prune --help '*:member:_shoal_members' ;;
    drain) _arguments --stop --tag --backend --wait --timeout --join --help '*:member:_shoal_members' ;;
    maint) _arguments --stop --tag --backend --wait --timeout --join --help '*:member:_shoal_members' ;;
    ready) _arguments --tag --backend --wait --timeout --join --help '*:member:_shoal_members' ;;
    weight) _arguments --join --help '*:member:_shoal_members' ;;
    wait) _arguments --backend --tag --serving --gone --timeout --join --help ;;
    share) _arguments --clear --move-clients --timeout --join --help ;;
    rollout) _arguments --steps --hold --min-requests --keep-clients --timeout --join --help ;;
    config) _arguments --help '1:what:(check print reference)' ;;
    install) _arguments --help ;;
    version) _arguments --help ;;
  esac
}

_shoal "$@"
