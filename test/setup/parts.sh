# shellcheck shell=bash disable=SC2154  # The calling script sets $root.
# Runs named test steps ("parts") and prints one summary for all of them. test/run, test/quick, test/long and .ci/run
# source this file.
# shellcheck source=/dev/null
. "$root/test/setup/packages.sh"
export PYTHONDONTWRITEBYTECODE=1
logs=$(mktemp -d)
# count.py records passed tests in this file, to count each test only once. Nested scripts share the file.
is_nested=${PASSED_TESTS:+true}
export PASSED_TESTS=${PASSED_TESTS:-$logs/.passed}
touch "$PASSED_TESTS"
idle_work=  # This holds the PID of the command that start_in_idle_time has started.
trap 'stop_idle_work; rm -rf "$logs"' EXIT

# Starts a background command that gets only the CPU time that the tests leave unused. With autogroup scheduling, Linux
# divides CPU time between sessions, so the command gets its own session, whose priority is lowered too.
start_in_idle_time() {
  # shellcheck disable=SC2016  # The inner shell expands the variables.
  setsid nice -n 19 chrt --idle 0 sh -c '[ ! -w /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; exec "$@"' \
    sh "$@" >/dev/null 2>&1 &
  idle_work=$!
}

stop_idle_work() {
  [ -n "$idle_work" ] || return 0
  kill -- "-$idle_work" 2>/dev/null
  wait "$idle_work"
  idle_work=
}

# Runs a command and saves its output for the summary. If the last line is `N passed, N failed`, those counts are used.
# Otherwise the command counts as one test. A non-zero exit status always counts as a failure.
part() {  # Usage: part NAME COMMAND...
  local log=$logs/$1 began=$SECONDS status last
  echo "=== $1"
  "${@:2}" 2>&1 | tee "$log"
  status=${PIPESTATUS[0]}
  last=$(tail -n 1 "$log")
  if [ "$status" -eq 0 ]; then
    [[ $last =~ ^[0-9]+\ passed,\ [0-9]+\ failed ]] || printf '\n1 passed, 0 failed\n' >>"$log"
  elif ! [[ $last =~ ^[0-9]+\ passed,\ [1-9][0-9]*\ failed ]]; then
    printf '\nfailed: exit status %s\n0 passed, 1 failed\n' "$status" >>"$log"
  fi
  echo "--- $1 took $((SECONDS - began)) s"
  return "$status"
}

# Runs a setup step. If the step fails, the whole run ends. If it succeeds, it is not counted as a test.
prepare() {  # Usage: prepare NAME COMMAND...
  part "$@" || finish
  rm "$logs/$1"
}

# Adds a warning to the summary, which fails nothing.
warn() { printf 'warning: %s\n0 passed, 0 failed\n' "$2" >"$logs/$1"; }  # Usage: warn NAME TEXT

finish() {
  echo "=== summary, after $SECONDS s"
  shopt -s nullglob
  [ -z "$is_nested" ] || unset PASSED_TESTS  # Only the outermost script subtracts the repeated passes.
  /usr/bin/python3 "$root/test/setup/count.py" sum "$logs"/*
  exit
}

usage() {  # Prints the calling script's opening comment, and exits.
  sed -n '2,/^[^#]/s/^# \?//p' "$0" >&2
  exit 2
}

meson_test_names() {  # Usage: meson_test_names DIR [MESON-TEST-ARGUMENT...]
  meson test -C "$@" --no-rebuild --list 2>/dev/null | sed 's/.* \/ //'
}

# Prints the targets that have to be built for these tests. A test that is a script has none.
meson_test_programs() {  # Usage: meson_test_programs DIR NAME...
  meson introspect --tests "$1" | /usr/bin/python3 -c '
import json, pathlib, sys
build, *names = sys.argv[1:]
programs = {pathlib.Path(test["cmd"][0]) for test in json.load(sys.stdin) if test["name"] in names}
print(*sorted(program.relative_to(build) for program in programs if program.is_relative_to(build)))' "$@"
}

within=()  # A caller can set this to a command that wraps `meson test`, such as `unshare --net`.
meson_tests() {  # Usage: meson_tests DIR [MESON-TEST-ARGUMENT...]
  rm -f "$1"/meson-logs/all*.json  # Do not count the results of an earlier run.
  "${within[@]}" meson test -C "$@" --no-rebuild --logbase all --print-errorlogs
  local status=$?
  /usr/bin/python3 "$root/test/setup/count.py" meson "$1/meson-logs/all.json" && return $status
}

interop() { /usr/bin/python3 "$root/test/interop/run.py" "$@"; }
