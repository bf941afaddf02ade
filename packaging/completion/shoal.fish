# fish completion of shoal
complete -c shoal -f
complete -c shoal -s c -l config -r -F -d 'Settings file'
complete -c shoal -s o -l output -x -a 'json text' -d 'How to print'
complete -c shoal -n __fish_use_subcommand -a task -d 'run a worker and announce it'
complete -c shoal -n __fish_use_subcommand -a sidecar -d 'keep HAProxy\'s servers true'
complete -c shoal -n __fish_use_subcommand -a health -d 'exit 0 or 1, for a health check'
complete -c shoal -n '__fish_seen_subcommand_from health' -l ready
complete -c shoal -n '__fish_seen_subcommand_from health' -l timeout
complete -c shoal -n __fish_use_subcommand -a status -d 'show how a running shoal is'
complete -c shoal -n '__fish_seen_subcommand_from status' -l watch
complete -c shoal -n '__fish_seen_subcommand_from status' -l timeout
complete -c shoal -n __fish_use_subcommand -a members -d 'show the cluster'
complete -c shoal -n '__fish_seen_subcommand_from members' -l role
complete -c shoal -n '__fish_seen_subcommand_from members' -l status
complete -c shoal -n '__fish_seen_subcommand_from members' -l tag
complete -c shoal -n '__fish_seen_subcommand_from members' -l join
complete -c shoal -n '__fish_seen_subcommand_from members' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a servers -d 'show every server, and why it does not serve'
complete -c shoal -n '__fish_seen_subcommand_from servers' -l watch
complete -c shoal -n '__fish_seen_subcommand_from servers' -l tag
complete -c shoal -n '__fish_seen_subcommand_from servers' -l join
complete -c shoal -n '__fish_seen_subcommand_from servers' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a events -d 'show what has happened'
complete -c shoal -n '__fish_seen_subcommand_from events' -l follow
complete -c shoal -n __fish_use_subcommand -a explain -d 'say why a task is where it is'
complete -c shoal -n '__fish_seen_subcommand_from explain' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a doctor -d 'say what is wrong here, and the fix'
complete -c shoal -n __fish_use_subcommand -a keys -d 'change the keys of the cluster'
complete -c shoal -n '__fish_seen_subcommand_from keys' -a list
complete -c shoal -n '__fish_seen_subcommand_from keys' -a install
complete -c shoal -n '__fish_seen_subcommand_from keys' -a use
complete -c shoal -n '__fish_seen_subcommand_from keys' -a remove
complete -c shoal -n __fish_use_subcommand -a keygen -d 'make a key'
complete -c shoal -n __fish_use_subcommand -a event -d 'send an event to every member'
complete -c shoal -n '__fish_seen_subcommand_from event' -l coalesce
complete -c shoal -n __fish_use_subcommand -a force-leave -d 'call a failed member gone for good'
complete -c shoal -n '__fish_seen_subcommand_from force-leave' -l prune
complete -c shoal -n '__fish_seen_subcommand_from force-leave' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a drain -d 'take tasks out of rotation, softly'
complete -c shoal -n '__fish_seen_subcommand_from drain' -l stop
complete -c shoal -n '__fish_seen_subcommand_from drain' -l tag
complete -c shoal -n '__fish_seen_subcommand_from drain' -l backend
complete -c shoal -n '__fish_seen_subcommand_from drain' -l wait
complete -c shoal -n '__fish_seen_subcommand_from drain' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from drain' -l join
complete -c shoal -n '__fish_seen_subcommand_from drain' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a maint -d 'take tasks out of rotation'
complete -c shoal -n '__fish_seen_subcommand_from maint' -l stop
complete -c shoal -n '__fish_seen_subcommand_from maint' -l tag
complete -c shoal -n '__fish_seen_subcommand_from maint' -l backend
complete -c shoal -n '__fish_seen_subcommand_from maint' -l wait
complete -c shoal -n '__fish_seen_subcommand_from maint' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from maint' -l join
complete -c shoal -n '__fish_seen_subcommand_from maint' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a ready -d 'take them back'
complete -c shoal -n '__fish_seen_subcommand_from ready' -l tag
complete -c shoal -n '__fish_seen_subcommand_from ready' -l backend
complete -c shoal -n '__fish_seen_subcommand_from ready' -l wait
complete -c shoal -n '__fish_seen_subcommand_from ready' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from ready' -l join
complete -c shoal -n '__fish_seen_subcommand_from ready' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a weight -d 'change the weight of a task'
complete -c shoal -n '__fish_seen_subcommand_from weight' -l join
complete -c shoal -n '__fish_seen_subcommand_from weight' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a wait -d 'wait until tasks serve, or are gone'
complete -c shoal -n '__fish_seen_subcommand_from wait' -l backend
complete -c shoal -n '__fish_seen_subcommand_from wait' -l tag
complete -c shoal -n '__fish_seen_subcommand_from wait' -l serving
complete -c shoal -n '__fish_seen_subcommand_from wait' -l gone
complete -c shoal -n '__fish_seen_subcommand_from wait' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from wait' -l join
complete -c shoal -n __fish_use_subcommand -a share -d 'give tasks with a tag a share of the requests'
complete -c shoal -n '__fish_seen_subcommand_from share' -l clear
complete -c shoal -n '__fish_seen_subcommand_from share' -l move-clients
complete -c shoal -n '__fish_seen_subcommand_from share' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from share' -l join
complete -c shoal -n __fish_use_subcommand -a rollout -d 'raise a share in steps, or roll back'
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l steps
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l hold
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l min-requests
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l keep-clients
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l join
complete -c shoal -n __fish_use_subcommand -a config -d 'check and show the settings'
complete -c shoal -n '__fish_seen_subcommand_from config' -a check
complete -c shoal -n '__fish_seen_subcommand_from config' -a print
complete -c shoal -n '__fish_seen_subcommand_from config' -a reference
complete -c shoal -n __fish_use_subcommand -a install -d 'copy this program into a folder'
complete -c shoal -n __fish_use_subcommand -a help -d 'show the flags of a command'
complete -c shoal -n __fish_use_subcommand -a version -d 'show the version'
complete -c shoal -n '__fish_seen_subcommand_from task' -F
complete -c shoal -n '__fish_seen_subcommand_from task' -l advertise -r -d 'The address that other members connect to; auto: that of the route to a seed.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l allow -r -d 'Addresses that may be a member.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l attach -r -d 'Where a server listens that shoal does not start; instead of a command.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l backend -r -d 'The backend to join.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l bind -r -d 'Where gossip listens, UDP and TCP; [::] takes both families, and is the default on an IPv6-only host.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l control-socket -r -d 'Where shoal members, shoal keys and the like reach this process; @ is an abstract name.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l drain-timeout -r -d 'Longest time from SIGTERM to exit, if it should be less than the platform allows.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-ca-file -r -d 'The certificate authorities for etcd\'s certificate, for https://.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-cert-file -r -d 'The client certificate that etcd is shown; with etcd.key_file.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-endpoints -r -d 'Members of an etcd v3 cluster that keeps the backends; https:// for TLS.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-key-file -r -d 'The client certificate\'s private key.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-password-file -r -d 'The file that holds the user\'s password.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-prefix -r -d 'Keys below it are backends; a task\'s own is PREFIX and its node\'s name.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-ttl -r -d 'How long the key of a task that died stays in etcd.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-user -r -d 'etcd\'s user, where it asks for one; etcd.password_file has the password.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-value -x -a 'address json' -d 'What a task writes: IP:PORT alone, or JSON with its backend, weight and state.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-enabled -x -a 'false true' -d 'false: no gossip at all; tasks and sidecars meet in etcd alone.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-label -r -d 'Members with different labels ignore each other; serf agents have none.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-members-max -r -d 'Members that memory is reserved for; above it they are refused and counted.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-reap-after -r -d 'Failed and left members are forgotten after this.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-awareness-max -r -d 'How far bad local health may stretch the probe timings; 1 is off.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-dead-gossip-time -r -d 'How long dead members still get gossip, so that a living one can object.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-gossip-interval -r -d 'Time between two rounds of gossip.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-gossip-nodes -r -d 'Members told in one round.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-indirect-checks -r -d 'Members asked to probe for us when an ack is late.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-probe-interval -r -d 'Time between two probes.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-probe-timeout -r -d 'Wait for an ack before others are asked to probe.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-push-pull-interval -r -d 'Time between two full exchanges of state.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-retransmit-mult -r -d 'How often each message is sent, times log10 of the members.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-suspicion-max-mult -r -d 'Longest suspicion, in shortest ones.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-suspicion-mult -r -d 'Shortest suspicion, in probe intervals per log10 of the members.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-tcp-timeout -r -d 'Longest full exchange of state.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l health -r -d 'Watches the ready worker; unhealthy, it is out of rotation until it recovers.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l health-min-proxies -r -d 'shoal health: red until the task has been in rotation in so many HAProxies at once; 0: until it is ready.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l http -r -d 'Metrics, health, status and a page over HTTP; a port alone: for this machine. It only reads.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l join -r -d 'Seeds: members to join the cluster through.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l listen -r -d 'The service socket, given to the worker; port 0: any free port.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l log-format -x -a 'auto text json' -d 'auto: text on a terminal, else JSON.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l log-level -x -a 'debug info warn error' -d 'Lines below it are not written.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l node -r -d 'Name in the cluster; must differ at each start.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l node-ecs-tags -x -a 'false true' -d 'On ECS: the tags zone and version come from the task\'s metadata, unless node.tags has them.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l profile -x -a 'lan wan local' -d 'Set of timings; use the same on all members.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l ready -r -d 'Ready when it accepts (auto), and has said READY=1, had its time, or passes a check.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l restart -x -a 'never on-failure always' -d 'Whether a worker that has ended is restarted, instead of ending the task.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l rpc-bind -r -d 'serf\'s own RPC, for serf members -rpc-addr=...; beyond loopback it needs rpc.auth_key.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l service -r -d 'A listening socket with its own backends, instead of task.listen; only name is needed.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l snapshot-dir -r -d 'Keeps <role>.snapshot there, serf\'s file, to find the members again after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l stop-timeout -r -d 'Time that the platform allows between SIGTERM and SIGKILL; shoal uses all but 2 s.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l tag -r -d 'Further serf tags; role, state, shoal and wish are shoal\'s own.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-adaptive-weight -x -a 'false true' -d 'Lowers the weight while connections wait to be accepted.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-advertise-port -r -d 'The service port that the proxy must use, where it differs.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-drain-on -r -d 'Further signals that drain as SIGTERM does, for platforms that stop with another one.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l weight -r -d 'Weight in HAProxy, 1 to 256.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker -r -d 'The worker; {addr}, {port}, {fd} are filled in, {{ is a brace.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-backlog-wait -r -d 'How long a crashed worker stays in rotation; clients wait for the new one meanwhile.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-action -x -a 'withdraw restart' -d 'An unhealthy worker is taken out of rotation, or restarted.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-command -r -d 'A program that exits with 0 while the worker is healthy; no shell.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-fall -r -d 'Failures in a row that make a worker unhealthy.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-host -r -d 'The Host header of an http: health check.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-interval -r -d 'Time from the end of one health check to the next.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-port -r -d 'Where an http: or tcp health check connects.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-rise -r -d 'Successes in a row that bring an unhealthy worker back.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-status -r -d 'The statuses with which an http: health check passes.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-timeout -r -d 'An answer later than this is a failure.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-log -x -a 'inherit wrap' -d 'wrap: each line that the worker writes becomes a line of shoal\'s own log.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-on-hup -x -a 'renew forward' -d 'SIGHUP starts a new generation of the worker, or is passed on to it.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-check-timeout -r -d 'Time for one ready check; a command is killed then.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-command -r -d 'A program that exits with 0 once the worker is ready; no shell.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-host -r -d 'The Host header of an http: ready check.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-port -r -d 'Where an http: or tcp ready check connects.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-status -r -d 'The statuses with which an http: ready check passes.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-timeout -r -d 'A worker that is not ready by then is stopped; the task exits 75, or restarts it.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-signal-scope -x -a 'group leader' -d 'Who gets the worker\'s signals: its process group, or only the worker.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-socket -x -a 'pass reserve reserve-close' -d 'pass: the worker inherits the listener; else it binds SHOAL_PORT itself.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-stop-signal -r -d 'Asks the worker to stop; nginx wants SIGQUIT.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-terminal -x -a 'false true' -d 'The worker may read the terminal that shoal was started on; Ctrl-C still drains.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -F
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l advertise -r -d 'The address that other members connect to; auto: that of the route to a seed.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l allow -r -d 'Addresses that may be a member.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l bind -r -d 'Where gossip listens, UDP and TCP; [::] takes both families, and is the default on an IPv6-only host.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l control-socket -r -d 'Where shoal members, shoal keys and the like reach this process; @ is an abstract name.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l drain-timeout -r -d 'Longest time from SIGTERM to exit, if it should be less than the platform allows.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-ca-file -r -d 'The certificate authorities for etcd\'s certificate, for https://.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-cert-file -r -d 'The client certificate that etcd is shown; with etcd.key_file.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-endpoints -r -d 'Members of an etcd v3 cluster that keeps the backends; https:// for TLS.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-key-file -r -d 'The client certificate\'s private key.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-password-file -r -d 'The file that holds the user\'s password.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-prefix -r -d 'Keys below it are backends; a task\'s own is PREFIX and its node\'s name.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-user -r -d 'etcd\'s user, where it asks for one; etcd.password_file has the password.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-enabled -x -a 'false true' -d 'false: no gossip at all; tasks and sidecars meet in etcd alone.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-label -r -d 'Members with different labels ignore each other; serf agents have none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-members-max -r -d 'Members that memory is reserved for; above it they are refused and counted.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-reap-after -r -d 'Failed and left members are forgotten after this.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-awareness-max -r -d 'How far bad local health may stretch the probe timings; 1 is off.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-dead-gossip-time -r -d 'How long dead members still get gossip, so that a living one can object.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-gossip-interval -r -d 'Time between two rounds of gossip.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-gossip-nodes -r -d 'Members told in one round.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-indirect-checks -r -d 'Members asked to probe for us when an ack is late.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-probe-interval -r -d 'Time between two probes.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-probe-timeout -r -d 'Wait for an ack before others are asked to probe.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-push-pull-interval -r -d 'Time between two full exchanges of state.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-retransmit-mult -r -d 'How often each message is sent, times log10 of the members.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-suspicion-max-mult -r -d 'Longest suspicion, in shortest ones.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-suspicion-mult -r -d 'Shortest suspicion, in probe intervals per log10 of the members.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-tcp-timeout -r -d 'Longest full exchange of state.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-accept-shares -x -a 'false true' -d 'Rules that shoal share and shoal rollout set are applied and passed on.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-adopt -r -d 'Servers not made by shoal that it may replace where they have a task\'s address.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-backend -r -d 'The backend for a task that names none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-backends -r -d 'Backends that tasks may join.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-config-file -r -d 'The file that is written from haproxy.template with the servers in it.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-config-paths -r -d 'HAProxy\'s files and directories in the order of its -f, by the paths that the sidecar can read.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-dry-run -x -a 'false true' -d 'Logs the commands that HAProxy would get, and sends none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-eject -x -a 'false true' -d 'A server that fails far more requests than its peers, or answers none, leaves rotation for a while.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-grace -r -d 'How long a failed task\'s server stays in maintenance before it is deleted.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-inherit-default-server -x -a 'false true' -d 'Added servers also get the options of their backend\'s default-server lines.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-method -x -a 'auto dynamic slots' -d 'Servers are added, or slots of server-template filled; auto: where none can be added.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-mode -x -a 'runtime reload render' -d 'Servers are set through the socket; by a written file and a reload; or only written.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-prefer -r -d 'Requests stay with tasks that have the sidecar\'s own value of this tag.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-reconcile-interval -r -d 'Time between two full comparisons with HAProxy\'s table.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-removal-floor -r -d 'Share of a backend that stays in rotation although its tasks failed, unless they refuse connections.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-server-options -r -d 'Appended to add server; keywords from a list, values checked.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-server-prefix -r -d 'Names of shoal\'s own servers begin with it; others are never changed.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-shares -r -d 'Rules for shares of requests, in force while no command has set one.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-socket -r -d 'HAProxy\'s runtime socket, level admin; up to 8, one for each HAProxy.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-state-file -r -d 'The last known servers, used after a restart until gossip has found the tasks.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-template -r -d 'haproxy.cfg with a marker where the servers belong.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-verify -x -a 'connect check none' -d 'Before the first request: connect once, wait for HAProxy\'s own check, or nothing.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l http -r -d 'Metrics, health, status and a page over HTTP; a port alone: for this machine. It only reads.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l join -r -d 'Seeds: members to join the cluster through.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l log-format -x -a 'auto text json' -d 'auto: text on a terminal, else JSON.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l log-level -x -a 'debug info warn error' -d 'Lines below it are not written.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l node -r -d 'Name in the cluster; must differ at each start.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l node-ecs-tags -x -a 'false true' -d 'On ECS: the tags zone and version come from the task\'s metadata, unless node.tags has them.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l profile -x -a 'lan wan local' -d 'Set of timings; use the same on all members.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l rpc-bind -r -d 'serf\'s own RPC, for serf members -rpc-addr=...; beyond loopback it needs rpc.auth_key.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l snapshot-dir -r -d 'Keeps <role>.snapshot there, serf\'s file, to find the members again after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l solicit-interval -r -d 'How often tasks whose announcement is not confirmed are asked for it again.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l stop-timeout -r -d 'Time that the platform allows between SIGTERM and SIGKILL; shoal uses all but 2 s.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l tag -r -d 'Further serf tags; role, state, shoal and wish are shoal\'s own.'
