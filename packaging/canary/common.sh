# shellcheck shell=bash
# Defines the steps of a canary release that are the same on every platform. The script that sources this file must set
# `backend` and `tag` (which identifies the new tasks), and define `stop_canary`.
declare backend tag

# Usage: finish EXIT_CODE MESSAGE
finish() {
  echo "canary: $2" >&2
  exit "$1"
}

# Succeeds if every sidecar that has the backend gives the new tasks $1 percent of its requests, and has healthy tasks
# for the rest. The percentage in effect is checked as well as the configured one, because tasks set to 0% still serve
# when no others are left.
has_share() {
  shoal share "$backend" -o json | jq -e --arg backend "$backend" --arg tag "$tag" --argjson share $(($1 * 100)) '
    all(.sidecars[]; (.error // "") == "") and (
      [.sidecars[].backends[] | select(.backend == $backend and .exists)] | length > 0 and all(
        .waits_for == "" and any(.sides[]; .possible > 0) and
        any(.sides[]; .tag == $tag and .wanted == $share and .possible == $share)))' >/dev/null
}

wait_for_new_tasks() {
  shoal wait --backend "$backend" --tag "$tag" --serving "$1" --timeout "${CANARY_START_TIMEOUT:-5m}"
}

# Usage: roll_out TASK_COUNT [FLAG...]
# Returns if the new tasks have passed `shoal rollout` and get all requests. Otherwise it exits the script.
roll_out() {
  local code=0
  wait_for_new_tasks "$1" || code=$?
  if [ $code = 0 ]; then
    shoal rollout "$backend" "$tag" "${@:2}" &
    trap 'kill $!' HUP INT TERM # A cancelled pipeline may signal only this script.
    wait $! || code=$?
    trap - HUP INT TERM
  fi
  if [ $code = 0 ]; then
    has_share 100 || finish 75 "$tag has passed, but does not get all requests; nothing was stopped"
  elif [ $code = 1 ] && has_share 0; then
    # Exit code 1 alone does not prove a rollback, because `shoal rollout` also returns it if the rollback has failed or
    # someone else has changed the shares. `has_share 0` has confirmed that the new tasks get no requests.
    stop_canary
    shoal wait --backend "$backend" --tag "$tag" --gone
    finish 1 "$tag is not released, and its tasks are stopped"
  else
    finish $code "$tag is unfinished, and nothing was stopped; see \`shoal share $backend\`, and rerun to resume"
  fi
}
