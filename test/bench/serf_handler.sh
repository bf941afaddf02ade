#!/bin/sh
# Handles serf events as in serf's own load balancer example. It appends joining members to haproxy.cfg, removes those
# that leave or fail, and reloads HAProxy in the same way as Debian's haproxy.service.
#
#   serf agent -event-handler "member-join=serf_handler.sh join CONFIG PID-FILE PORT"
#              -event-handler "member-leave,member-failed=serf_handler.sh gone CONFIG PID-FILE PORT"
#
# PID-FILE contains the PID of HAProxy's master process. PORT is the default for members without a `port` tag.
set -u
what=$1 config=$2 master=$3 default_port=$4
tab=$(printf '\t')

# serf writes a line for each member: its name, address, role and tags.
while IFS=$tab read -r name address role tags; do
  [ "$role" = task ] || continue
  port=$default_port
  case ,$tags in *,port=*) port=${tags##*port=} port=${port%%,*} ;; esac
  case $what in
    join) printf '    server %s %s:%s check\n' "$name" "$address" "$port" >>"$config" ;;
    gone) sed -i "/^    server $name /d" "$config" ;;
  esac
done
haproxy -c -q -f "$config" && kill -USR2 "$(cat "$master")"
