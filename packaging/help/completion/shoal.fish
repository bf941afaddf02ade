# fish completion of shoal
complete -c shoal -f
complete -c shoal -s c -l config -r -F -d 'Settings file'
complete -c shoal -s o -l output -x -a 'json text' -d 'Output format'
complete -c shoal -n __fish_use_subcommand -a task -d 'run a worker and announce it'
complete -c shoal -n __fish_use_subcommand -a proxy -d 'run HAProxy for the routes of tasks'
complete -c shoal -n __fish_use_subcommand -a sidecar -d 'keep HAProxy\'s servers in sync'
complete -c shoal -n __fish_use_subcommand -a health -d 'exit 0 or 1, for a health check'
complete -c shoal -n '__fish_seen_subcommand_from health' -l ready
complete -c shoal -n '__fish_seen_subcommand_from health' -l timeout
complete -c shoal -n __fish_use_subcommand -a status -d 'show the state of each shoal on this host'
complete -c shoal -n '__fish_seen_subcommand_from status' -l watch
complete -c shoal -n '__fish_seen_subcommand_from status' -l timeout
complete -c shoal -n __fish_use_subcommand -a members -d 'list the cluster members'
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
complete -c shoal -n __fish_use_subcommand -a routes -d 'show the routes, or where a URL goes'
complete -c shoal -n '__fish_seen_subcommand_from routes' -l remove
complete -c shoal -n '__fish_seen_subcommand_from routes' -l join
complete -c shoal -n __fish_use_subcommand -a certificates -d 'show the certificates, or renew one'
complete -c shoal -n '__fish_seen_subcommand_from certificates' -l renew
complete -c shoal -n __fish_use_subcommand -a events -d 'show recent events'
complete -c shoal -n '__fish_seen_subcommand_from events' -l follow
complete -c shoal -n __fish_use_subcommand -a explain -d 'show why a server is in its state, or why a URL fails'
complete -c shoal -n '__fish_seen_subcommand_from explain' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a doctor -d 'find problems and their fixes'
complete -c shoal -n '__fish_seen_subcommand_from doctor' -l diff
complete -c shoal -n '__fish_seen_subcommand_from doctor' -l backend
complete -c shoal -n '__fish_seen_subcommand_from doctor' -l join
complete -c shoal -n '__fish_seen_subcommand_from doctor' -F
complete -c shoal -n __fish_use_subcommand -a token -d 'make, list or revoke tokens'
complete -c shoal -n '__fish_seen_subcommand_from token' -l route
complete -c shoal -n '__fish_seen_subcommand_from token' -l backend
complete -c shoal -n '__fish_seen_subcommand_from token' -l operator
complete -c shoal -n '__fish_seen_subcommand_from token' -l expires
complete -c shoal -n '__fish_seen_subcommand_from token' -l seed
complete -c shoal -n '__fish_seen_subcommand_from token' -l name
complete -c shoal -n '__fish_seen_subcommand_from token' -l join
complete -c shoal -n __fish_use_subcommand -a keys -d 'change the keys of the cluster'
complete -c shoal -n '__fish_seen_subcommand_from keys' -a list
complete -c shoal -n '__fish_seen_subcommand_from keys' -a install
complete -c shoal -n '__fish_seen_subcommand_from keys' -a use
complete -c shoal -n '__fish_seen_subcommand_from keys' -a remove
complete -c shoal -n __fish_use_subcommand -a keygen -d 'generate a key'
complete -c shoal -n __fish_use_subcommand -a event -d 'send an event to every member'
complete -c shoal -n '__fish_seen_subcommand_from event' -l coalesce
complete -c shoal -n __fish_use_subcommand -a force-leave -d 'mark a failed member as left'
complete -c shoal -n '__fish_seen_subcommand_from force-leave' -l prune
complete -c shoal -n '__fish_seen_subcommand_from force-leave' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a drain -d 'take tasks out of rotation gracefully'
complete -c shoal -n '__fish_seen_subcommand_from drain' -l message
complete -c shoal -n '__fish_seen_subcommand_from drain' -l stop
complete -c shoal -n '__fish_seen_subcommand_from drain' -l tag
complete -c shoal -n '__fish_seen_subcommand_from drain' -l backend
complete -c shoal -n '__fish_seen_subcommand_from drain' -l wait
complete -c shoal -n '__fish_seen_subcommand_from drain' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from drain' -l yes
complete -c shoal -n '__fish_seen_subcommand_from drain' -l join
complete -c shoal -n '__fish_seen_subcommand_from drain' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a maint -d 'take tasks out of rotation'
complete -c shoal -n '__fish_seen_subcommand_from maint' -l message
complete -c shoal -n '__fish_seen_subcommand_from maint' -l stop
complete -c shoal -n '__fish_seen_subcommand_from maint' -l tag
complete -c shoal -n '__fish_seen_subcommand_from maint' -l backend
complete -c shoal -n '__fish_seen_subcommand_from maint' -l wait
complete -c shoal -n '__fish_seen_subcommand_from maint' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from maint' -l yes
complete -c shoal -n '__fish_seen_subcommand_from maint' -l join
complete -c shoal -n '__fish_seen_subcommand_from maint' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a ready -d 'put tasks back into rotation'
complete -c shoal -n '__fish_seen_subcommand_from ready' -l tag
complete -c shoal -n '__fish_seen_subcommand_from ready' -l backend
complete -c shoal -n '__fish_seen_subcommand_from ready' -l wait
complete -c shoal -n '__fish_seen_subcommand_from ready' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from ready' -l join
complete -c shoal -n '__fish_seen_subcommand_from ready' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a weight -d 'change the weight of a task'
complete -c shoal -n '__fish_seen_subcommand_from weight' -l join
complete -c shoal -n '__fish_seen_subcommand_from weight' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a renew -d 'replace the workers of running tasks'
complete -c shoal -n '__fish_seen_subcommand_from renew' -l backend
complete -c shoal -n '__fish_seen_subcommand_from renew' -l tag
complete -c shoal -n '__fish_seen_subcommand_from renew' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from renew' -l reload
complete -c shoal -n '__fish_seen_subcommand_from renew' -l join
complete -c shoal -n '__fish_seen_subcommand_from renew' -a '(shoal members 2>/dev/null | sed \'1d; s/ .*//\')'
complete -c shoal -n __fish_use_subcommand -a deploy -d 'replace a backend\'s tasks with a new version'
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l count
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l probation
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l keep-old
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l rollback
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l steps
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l hold
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l min-requests
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l max-4xx-rise
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l max-3xx-rise
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l max-abort-rise
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l max-slowdown
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l slow-above
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l max-crashes
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l check
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l check-timeout
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l keep-clients
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from deploy' -l join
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
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l max-4xx-rise
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l max-3xx-rise
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l max-abort-rise
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l max-slowdown
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l slow-above
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l max-crashes
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l check
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l check-timeout
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l keep-clients
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l timeout
complete -c shoal -n '__fish_seen_subcommand_from rollout' -l join
complete -c shoal -n __fish_use_subcommand -a config -d 'check and show the settings'
complete -c shoal -n '__fish_seen_subcommand_from config' -a check
complete -c shoal -n '__fish_seen_subcommand_from config' -a print
complete -c shoal -n '__fish_seen_subcommand_from config' -a reference
complete -c shoal -n '__fish_seen_subcommand_from config' -a check-env
complete -c shoal -n __fish_use_subcommand -a install -d 'copy this program into a folder'
complete -c shoal -n __fish_use_subcommand -a help -d 'show the flags of a command'
complete -c shoal -n __fish_use_subcommand -a version -d 'show the version'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l print
complete -c shoal -n '__fish_seen_subcommand_from task' -F
complete -c shoal -n '__fish_seen_subcommand_from task' -l advertise -r -d 'Address advertised to other members; auto follows the route to a seed.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l allow -r -d 'Networks that members may join from.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l attach -r -d 'Attach to a server listening here, instead of running a command.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l backend -r -d 'Backend to join.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l bind -r -d 'Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l control-socket -r -d 'Socket for shoal status and other commands; @ marks an abstract name.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l drain-timeout -r -d 'Maximum time from SIGTERM to exit, if shorter than the platform allows.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-ca-file -r -d 'CA certificates for verifying etcd.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-cert-file -r -d 'Client certificate; requires etcd.key_file.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-endpoints -r -d 'etcd v3 endpoints; https:// for TLS.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-key-file -r -d 'The client certificate\'s private key.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-password-file -r -d 'File containing the password of etcd.user.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-prefix -r -d 'Folder of the servers\' keys; a task adds its node name.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-ttl -r -d 'Lease TTL: how long a dead task\'s key remains.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-user -r -d 'User for etcd authentication.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l etcd-value -x -a 'address json' -d 'Value format: IP:PORT, or JSON with backend, weight, state and tags.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-enabled -x -a 'false true' -d 'Enable gossip; if false, discovery uses etcd only.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-label -r -d 'Members with different labels ignore each other; serf agents have none.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-members-max -r -d 'Maximum cluster size; memory is reserved for it.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-public-needs-key -x -a 'false true' -d 'Without a key, ignore public addresses, except the seeds and gossip.allow.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-reap-after -r -d 'How long failed and left members are remembered.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-awareness-max -r -d 'Maximum factor by which poor local health slows probing; 1 disables.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-dead-gossip-time -r -d 'How long failed members still receive gossip, so they can refute.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-gossip-interval -r -d 'Interval between gossip rounds.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-gossip-nodes -r -d 'Members contacted per round.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-indirect-checks -r -d 'Members asked for an indirect probe.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-probe-interval -r -d 'Interval between probes.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-probe-timeout -r -d 'Ack timeout before probing indirectly.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-push-pull-interval -r -d 'Interval between full state syncs.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-retransmit-mult -r -d 'Transmissions per message, times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-suspicion-max-mult -r -d 'Maximum suspicion timeout, as a multiple of the minimum.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-suspicion-mult -r -d 'Minimum suspicion timeout, in probe intervals times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-timing-tcp-timeout -r -d 'Timeout of a full state sync.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l gossip-udp-port -r -d 'UDP port, where a port mapping cannot have one container port for TCP and UDP.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l health -r -d 'Health check; an unhealthy worker leaves rotation until it recovers.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l health-any-of -r -d 'The task needs to pass HAProxy\'s check in only one of these backends.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l health-min-proxies -r -d 'HAProxies that must have the task in rotation before shoal health first passes; 0: readiness suffices.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l http -r -d 'Read-only HTTP server for metrics, health and status; a bare port binds loopback.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l join -r -d 'Addresses of members (seeds) through which to join the cluster.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l listen -r -d 'The service\'s port; 0 picks one, off is for a job worker. 0.0.0.0 keeps it open on public addresses.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l local -x -a 'false true' -d 'For one machine: gossip and a task\'s listener stay on loopback, and a task needs no --join.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l log-format -x -a 'auto text json' -d 'Log format; auto is text on a terminal, otherwise JSON.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l log-level -x -a 'debug info warn error' -d 'Minimum level to log.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l node -r -d 'Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l node-ecs-tags -x -a 'false true' -d 'Take the default zone, version and ecs_task tags from ECS task metadata.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l profile -x -a 'lan wan local' -d 'Timing profile; use the same on all members.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l protocol -r -d 'What HAProxy speaks to the worker: h2 is for gRPC, and https for a worker with TLS.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l ready -r -d 'Readiness check: accept (auto), sd_notify, HTTP, TCP, a delay or a command.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l restart -x -a 'never on-failure always once-ready' -d 'When to restart an exited worker instead of exiting; the unit shoal-task@ has once-ready.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l route -r -d 'Requests that a proxy is to send to this task\'s backend.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l route-option -r -d 'What the routes need, such as sticky=true, auth=NAME, redirect_from=HOST or timeout=5m.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l rpc-bind -r -d 'serf RPC address; requires rpc.auth_key unless on loopback.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l service -r -d 'A listener with its own backends, instead of task.listen; only name is required.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l snapshot-dir -r -d 'Directory for <role>.snapshot, serf\'s file for rejoining after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l stop-timeout -r -d 'The platform\'s time between SIGTERM and SIGKILL; shoal uses all but 2 s.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l strip-prefix -x -a 'false true' -d 'Remove the route\'s path from the start of each request\'s path.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l tag -r -d 'Additional serf tags; role, state, shoal and wish are reserved.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-adaptive-weight -x -a 'false true' -d 'Lower the weight while connections wait to be accepted.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-advertise-port -r -d 'Port for HAProxy to use, behind a port mapping.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-attach-timeout -r -d 'Time for an attached server to become ready; then the task exits 75.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-backup -x -a 'false true' -d 'Get requests only while no other server can.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-drain-on -r -d 'Signals that start a drain, besides SIGTERM and SIGINT.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l task-refuse-unsafe-port -x -a 'false true' -d 'Do not serve a route on a port in doubt, or a protected one on a port that cannot be closed.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l token-file -r -d 'File with the token, instead of SHOAL_TOKEN.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l trust-dir -r -d 'Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l warm-up -r -d 'How long a new worker gets only as many requests as it keeps up with.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l weight -r -d 'Server weight in HAProxy.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker -r -d 'Worker command; {addr}, {port}, {fd} and {state_directory} are substituted, {{ is a brace.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-backlog-wait -r -d 'How long a crashed worker stays in rotation, queueing connections for its replacement.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-before -r -d 'Command that must succeed before the first start and each renewal.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-before-timeout -r -d 'Timeout of worker.before.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-dir -r -d 'Working directory of the worker and its checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-env -r -d 'Variables for the worker and its checks, with the placeholders of worker.command.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-env-reload -x -a 'merge replace' -d 'replace: a reload removes every variable that the service manager does not set.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-action -x -a 'withdraw restart' -d 'Take an unhealthy worker out of rotation, or restart it.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-command -r -d 'Health command, run without a shell; 0 means healthy.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-fall -r -d 'Consecutive failures to become unhealthy.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-host -r -d 'Host header for HTTP health checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-interval -r -d 'Pause between health checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-port -r -d 'Port for HTTP or TCP health checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-rise -r -d 'Consecutive successes to become healthy.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-status -r -d 'Statuses that pass HTTP health checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-health-timeout -r -d 'Timeout of one health check.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-log -x -a 'inherit wrap' -d 'wrap: log each line of worker output as an event.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-on-hup -x -a 'renew forward' -d 'On SIGHUP, start a new worker generation, or forward the signal.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-probation -r -d 'How long a new worker is watched before the old one is given up; 0s: no probation.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-check-timeout -r -d 'Timeout of one readiness check.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-command -r -d 'Readiness command, run without a shell; 0 means ready.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-host -r -d 'Host header for HTTP readiness checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-port -r -d 'Port for HTTP or TCP readiness checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-status -r -d 'Statuses that pass HTTP readiness checks.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-ready-timeout -r -d 'Startup timeout; then the task exits 75, or restarts the worker.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-renewal -x -a 'auto overlap stop-first' -d 'Start a new worker beside the old one, or stop the old one first; auto overlaps if it can.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-signal-scope -x -a 'group leader' -d 'Signal the worker\'s process group, or only its leader.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-socket -x -a 'auto pass reserve reserve-close' -d 'pass: the worker inherits the listener; reserve: it binds PORT; auto: shoal finds out.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-stop-signal -r -d 'Signal that stops the worker; nginx needs SIGQUIT.'
complete -c shoal -n '__fish_seen_subcommand_from task' -l worker-terminal -x -a 'false true' -d 'Let the worker read shoal\'s terminal; Ctrl-C still drains.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -F
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-accept-terms -x -a 'false true' -d 'Accept the certificate authority\'s terms of service.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-ca-file -r -d 'CA certificates for verifying acme.server.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-dir -r -d 'Directory for the account and its certificates; several proxies share one.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-dns -r -d 'Prove control of a host through this DNS provider of lego\'s.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-dns-resolvers -r -d 'DNS servers that show lego the public zone.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-dns-wait -r -d 'Wait this long for a new DNS record, instead of looking for it.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-eab-kid -r -d 'Key ID of an external account binding.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-email -r -d 'Order certificates with lego, for this account.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-server -r -d 'The certificate authority\'s ACME directory.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l acme-wildcards -r -d 'Wildcards to order in place of the hosts that they cover.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l advertise -r -d 'Address advertised to other members; auto follows the route to a seed.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l allow -r -d 'Networks that members may join from.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l bind -r -d 'Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l control-socket -r -d 'Socket for shoal status and other commands; @ marks an abstract name.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l drain-timeout -r -d 'Maximum time from SIGTERM to exit, if shorter than the platform allows.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-ca-file -r -d 'CA certificates for verifying etcd.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-cert-file -r -d 'Client certificate; requires etcd.key_file.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-endpoints -r -d 'etcd v3 endpoints; https:// for TLS.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-key-file -r -d 'The client certificate\'s private key.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-password-file -r -d 'File containing the password of etcd.user.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-prefix -r -d 'Folder of the servers\' keys; a task adds its node name.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l etcd-user -r -d 'User for etcd authentication.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-enabled -x -a 'false true' -d 'Enable gossip; if false, discovery uses etcd only.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-label -r -d 'Members with different labels ignore each other; serf agents have none.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-members-max -r -d 'Maximum cluster size; memory is reserved for it.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-public-needs-key -x -a 'false true' -d 'Without a key, ignore public addresses, except the seeds and gossip.allow.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-reap-after -r -d 'How long failed and left members are remembered.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-awareness-max -r -d 'Maximum factor by which poor local health slows probing; 1 disables.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-dead-gossip-time -r -d 'How long failed members still receive gossip, so they can refute.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-gossip-interval -r -d 'Interval between gossip rounds.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-gossip-nodes -r -d 'Members contacted per round.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-indirect-checks -r -d 'Members asked for an indirect probe.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-probe-interval -r -d 'Interval between probes.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-probe-timeout -r -d 'Ack timeout before probing indirectly.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-push-pull-interval -r -d 'Interval between full state syncs.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-retransmit-mult -r -d 'Transmissions per message, times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-suspicion-max-mult -r -d 'Maximum suspicion timeout, as a multiple of the minimum.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-suspicion-mult -r -d 'Minimum suspicion timeout, in probe intervals times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-timing-tcp-timeout -r -d 'Timeout of a full state sync.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l gossip-udp-port -r -d 'UDP port, where a port mapping cannot have one container port for TCP and UDP.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-accept-shares -x -a 'false true' -d 'Apply and forward rules from shoal share and shoal rollout.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-adopt -r -d 'Unmanaged servers that shoal may replace and delete if they have a task\'s address.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-backend -r -d 'Backend for tasks that name none.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-backends -r -d 'Backends that tasks may join.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-eject -x -a 'false true' -d 'Temporarily eject servers that hang, or fail far more requests than their peers.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-eject-slow -r -d 'Temporarily eject servers slower than this and ten times slower than their peers; 0s: never.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-grace -r -d 'How long a failed task\'s server stays in maintenance before deletion.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-inherit-default-server -x -a 'false true' -d 'Apply the backend\'s default-server options to added servers.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-prefer -r -d 'Prefer tasks whose value for this tag matches the sidecar\'s.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-reconcile-interval -r -d 'Interval between full reconciliations with HAProxy.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-removal-floor -r -d 'Part of a backend\'s servers that stays in rotation when tasks fail, unless they refuse connections.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-server-options -r -d 'Options appended to add server.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-server-prefix -r -d 'Name prefix of the servers that shoal manages; see also haproxy.adopt.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-shares -r -d 'Rules that give tagged tasks a share of the requests. shoal share overrides them.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-state-file -r -d 'Saves the servers, to restore them after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l haproxy-verify -x -a 'connect check none' -d 'Test before enabling a server: one connection, HAProxy\'s health check, or none.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l http -r -d 'Read-only HTTP server for metrics, health and status; a bare port binds loopback.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l join -r -d 'Addresses of members (seeds) through which to join the cluster.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l local -x -a 'false true' -d 'For one machine: gossip and a task\'s listener stay on loopback, and a task needs no --join.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l log-format -x -a 'auto text json' -d 'Log format; auto is text on a terminal, otherwise JSON.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l log-level -x -a 'debug info warn error' -d 'Minimum level to log.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l metrics-cloudwatch-interval -r -d 'Time that each line of CloudWatch metrics covers; it must divide a minute.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l metrics-cloudwatch-namespace -r -d 'Write each backend\'s traffic to stderr as CloudWatch metrics in this namespace.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l node -r -d 'Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l node-ecs-tags -x -a 'false true' -d 'Take the default zone, version and ecs_task tags from ECS task metadata.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l profile -x -a 'lan wan local' -d 'Timing profile; use the same on all members.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-access-log -x -a 'false true' -d 'Log each request to stdout.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-auth -r -d 'Names for the route option auth: "basic FILE", "basic USER:HASH" or "forward URL".'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-ca -x -a 'off local' -d 'Issue certificates from an authority of the proxy\'s own.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-certificates -r -d 'Directory of PEM files; changes are loaded without a reload.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-default-certificate -r -d 'Clients that send no host name (SNI) get this host\'s certificate.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-dir -r -d 'Directory for all state; one for each proxy.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-domains -r -d 'Tasks may claim these hosts and their subdomains.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-error-pages -r -d 'Directory of pages such as 503.html and maintenance.html.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-http -r -d 'Where HTTP is served.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-https -r -d 'Where HTTPS is served.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-lines-backend -r -d 'Lines for every backend.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-lines-defaults -r -d 'Lines for HAProxy\'s defaults section.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-lines-frontend -r -d 'Lines for the frontend.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-lines-global -r -d 'Lines for HAProxy\'s global section.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-lines-sections -r -d 'Whole sections to add to HAProxy\'s configuration.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-memory-limit -r -d 'Memory for shoal and HAProxy, or off; auto is 3/4 of the machine\'s or cgroup\'s.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-proxy-protocol -x -a 'false true' -d 'Connections from proxy.trusted begin with a PROXY protocol header.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-roots-file -r -d 'Private CAs that clients trust, for shoal\'s own checks.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-routes -r -d 'Routes that win over those of tasks.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l proxy-trusted -r -d 'Load balancers that may name the client and its scheme.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l require-token -x -a 'false true' -d 'Obey only tasks and commands that have a token from shoal token.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l rpc-bind -r -d 'serf RPC address; requires rpc.auth_key unless on loopback.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l snapshot-dir -r -d 'Directory for <role>.snapshot, serf\'s file for rejoining after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l solicit-interval -r -d 'Interval for asking unconfirmed tasks to announce again.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l stop-timeout -r -d 'The platform\'s time between SIGTERM and SIGKILL; shoal uses all but 2 s.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l tag -r -d 'Additional serf tags; role, state, shoal and wish are reserved.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l trust-dir -r -d 'Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l trust-report-only -x -a 'false true' -d 'Accept tokens, but only report who would be refused without one.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l trust-revoked -r -d 'Tokens to refuse, for proxies that keep no files.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l trust-secret-file -r -d 'File with a secret on each line, instead of trust.secret.'
complete -c shoal -n '__fish_seen_subcommand_from proxy' -l trust-seeds -r -d 'Addresses through which the holders of new tokens join.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -F
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l advertise -r -d 'Address advertised to other members; auto follows the route to a seed.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l allow -r -d 'Networks that members may join from.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l bind -r -d 'Gossip listen address, UDP and TCP; 127.0.0.1 unless a key, join, advertise or allow is set.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l control-socket -r -d 'Socket for shoal status and other commands; @ marks an abstract name.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l drain-timeout -r -d 'Maximum time from SIGTERM to exit, if shorter than the platform allows.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-ca-file -r -d 'CA certificates for verifying etcd.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-cert-file -r -d 'Client certificate; requires etcd.key_file.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-endpoints -r -d 'etcd v3 endpoints; https:// for TLS.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-key-file -r -d 'The client certificate\'s private key.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-password-file -r -d 'File containing the password of etcd.user.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-prefix -r -d 'Folder of the servers\' keys; a task adds its node name.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l etcd-user -r -d 'User for etcd authentication.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-enabled -x -a 'false true' -d 'Enable gossip; if false, discovery uses etcd only.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-label -r -d 'Members with different labels ignore each other; serf agents have none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-members-max -r -d 'Maximum cluster size; memory is reserved for it.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-public-needs-key -x -a 'false true' -d 'Without a key, ignore public addresses, except the seeds and gossip.allow.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-reap-after -r -d 'How long failed and left members are remembered.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-awareness-max -r -d 'Maximum factor by which poor local health slows probing; 1 disables.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-dead-gossip-time -r -d 'How long failed members still receive gossip, so they can refute.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-gossip-interval -r -d 'Interval between gossip rounds.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-gossip-nodes -r -d 'Members contacted per round.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-indirect-checks -r -d 'Members asked for an indirect probe.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-probe-interval -r -d 'Interval between probes.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-probe-timeout -r -d 'Ack timeout before probing indirectly.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-push-pull-interval -r -d 'Interval between full state syncs.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-retransmit-mult -r -d 'Transmissions per message, times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-suspicion-max-mult -r -d 'Maximum suspicion timeout, as a multiple of the minimum.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-suspicion-mult -r -d 'Minimum suspicion timeout, in probe intervals times log10(members).'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-timing-tcp-timeout -r -d 'Timeout of a full state sync.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l gossip-udp-port -r -d 'UDP port, where a port mapping cannot have one container port for TCP and UDP.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-accept-shares -x -a 'false true' -d 'Apply and forward rules from shoal share and shoal rollout.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-adopt -r -d 'Unmanaged servers that shoal may replace and delete if they have a task\'s address.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-backend -r -d 'Backend for tasks that name none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-backends -r -d 'Backends that tasks may join.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-config-file -r -d 'File rendered from haproxy.template.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-config-paths -r -d 'HAProxy\'s -f files and directories, in order, as the sidecar sees them.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-dry-run -x -a 'false true' -d 'Log changes instead of sending them to HAProxy.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-eject -x -a 'false true' -d 'Temporarily eject servers that hang, or fail far more requests than their peers.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-eject-slow -r -d 'Temporarily eject servers slower than this and ten times slower than their peers; 0s: never.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-grace -r -d 'How long a failed task\'s server stays in maintenance before deletion.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-inherit-default-server -x -a 'false true' -d 'Apply the backend\'s default-server options to added servers.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-method -x -a 'auto dynamic slots' -d 'Add dynamic servers, or fill server-template slots; auto prefers dynamic.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-mode -x -a 'runtime reload render' -d 'Update servers through the socket, by file and reload, or by file only.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-prefer -r -d 'Prefer tasks whose value for this tag matches the sidecar\'s.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-reconcile-interval -r -d 'Interval between full reconciliations with HAProxy.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-removal-floor -r -d 'Part of a backend\'s servers that stays in rotation when tasks fail, unless they refuse connections.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-route-map -r -d 'Map file for the tasks\' routes. Write its path as haproxy.cfg does.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-server-options -r -d 'Options appended to add server.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-server-prefix -r -d 'Name prefix of the servers that shoal manages; see also haproxy.adopt.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-shares -r -d 'Rules that give tagged tasks a share of the requests. shoal share overrides them.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-socket -r -d 'HAProxy runtime socket, level admin; one per HAProxy, up to 8.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-state-file -r -d 'Saves the servers, to restore them after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-template -r -d 'haproxy.cfg with a marker where the servers belong.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l haproxy-verify -x -a 'connect check none' -d 'Test before enabling a server: one connection, HAProxy\'s health check, or none.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l http -r -d 'Read-only HTTP server for metrics, health and status; a bare port binds loopback.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l join -r -d 'Addresses of members (seeds) through which to join the cluster.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l local -x -a 'false true' -d 'For one machine: gossip and a task\'s listener stay on loopback, and a task needs no --join.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l log-format -x -a 'auto text json' -d 'Log format; auto is text on a terminal, otherwise JSON.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l log-level -x -a 'debug info warn error' -d 'Minimum level to log.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l metrics-cloudwatch-interval -r -d 'Time that each line of CloudWatch metrics covers; it must divide a minute.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l metrics-cloudwatch-namespace -r -d 'Write each backend\'s traffic to stderr as CloudWatch metrics in this namespace.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l node -r -d 'Node name in the cluster; must be unique. In shoal-task@NAME, the default begins with NAME.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l node-ecs-tags -x -a 'false true' -d 'Take the default zone, version and ecs_task tags from ECS task metadata.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l profile -x -a 'lan wan local' -d 'Timing profile; use the same on all members.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l proxy-domains -r -d 'Tasks may claim these hosts and their subdomains.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l proxy-routes -r -d 'Routes that win over those of tasks.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l require-token -x -a 'false true' -d 'Obey only tasks and commands that have a token from shoal token.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l rpc-bind -r -d 'serf RPC address; requires rpc.auth_key unless on loopback.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l snapshot-dir -r -d 'Directory for <role>.snapshot, serf\'s file for rejoining after a restart.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l solicit-interval -r -d 'Interval for asking unconfirmed tasks to announce again.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l stop-timeout -r -d 'The platform\'s time between SIGTERM and SIGKILL; shoal uses all but 2 s.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l tag -r -d 'Additional serf tags; role, state, shoal and wish are reserved.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l trust-dir -r -d 'Directory for the secret, the gossip key and the list of tokens; a task remembers its proxies there.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l trust-report-only -x -a 'false true' -d 'Accept tokens, but only report who would be refused without one.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l trust-revoked -r -d 'Tokens to refuse, for proxies that keep no files.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l trust-secret-file -r -d 'File with a secret on each line, instead of trust.secret.'
complete -c shoal -n '__fish_seen_subcommand_from sidecar' -l trust-seeds -r -d 'Addresses through which the holders of new tokens join.'
