# shellcheck shell=bash disable=SC2154  # $root is the caller's.
# Sourced by test/run, test/quick, test/long and .ci/run: each is a list of parts with one summary.
# shellcheck source=/dev/null
. "$root/test/packages.sh"
export PYTHONDONTWRITEBYTECODE=1
logs=$(mktemp -d)
export PASSED_TESTS=${PASSED_TESTS:-$logs/.passed}  # For count.py. A list within a list shares it.
touch "$PASSED_TESTS"
idle_work=  # The process that start_in_idle_time has started.
trap 'stop_idle_work; rm -rf "$logs"' EXIT

# Starts a command in the background that gets only the processor time which the tests leave over. Where Linux shares
# the processors by session, a low priority counts only as that of a whole session.
start_in_idle_time() {  # start_in_idle_time COMMAND...
  # shellcheck disable=SC2016  # For the inner shell.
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

# Runs a command and keeps its output. It counts as its last line says, `N passed, N failed`; without such a line, as
# one test. A command that fails always counts as a failure.
part() {  # part NAME COMMAND...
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

# A part that the others depend on, and that is no test: it ends the run if it fails, and is not counted otherwise.
prepare() {  # prepare NAME COMMAND...
  part "$@" || finish
  rm "$logs/$1"
}

# Runs a part, and creates the file STAMP if it passes. An empty STAMP means that the part's inputs have not changed.
part_if_due() {  # part_if_due STAMP NAME COMMAND...
  if [ -n "$1" ]; then
    part "${@:2}" && : >"$1"
  else
    printf 'not run: it has passed before, and its inputs have not changed\n0 passed, 0 failed\n' >"$logs/$2"
  fi
}

finish() {
  echo "=== summary, after $SECONDS s"
  shopt -s nullglob
  /usr/bin/python3 "$root/test/count.py" sum "$logs"/*
  exit
}

usage() {  # The comment at the top of the script.
  sed -n '2,/^[^#]/s/^# \?//p' "$0" >&2
  exit 2
}

meson_test_names() {  # meson_test_names DIR [MESON-TEST-ARGUMENT...]
  meson test -C "$@" --no-rebuild --list 2>/dev/null | sed 's/.* \/ //'
}

# Prints the targets that have to be built for these tests. A test that is a script has none.
meson_test_programs() {  # meson_test_programs DIR NAME...
  meson introspect --tests "$1" | /usr/bin/python3 -c '
import json, pathlib, sys
build, *names = sys.argv[1:]
programs = {pathlib.Path(test["cmd"][0]) for test in json.load(sys.stdin) if test["name"] in names}
print(*sorted(program.relative_to(build) for program in programs if program.is_relative_to(build)))' "$@"
}

within=()  # The words in front of `meson test`.
meson_tests() {  # meson_tests DIR [MESON-TEST-ARGUMENT...]
  rm -f "$1"/meson-logs/all*.json  # So that nothing old is counted.
  "${within[@]}" meson test -C "$@" --no-rebuild --logbase all --print-errorlogs
  local status=$?
  /usr/bin/python3 "$root/test/count.py" meson "$1/meson-logs/all.json" && return $status
}

interop() { /usr/bin/python3 "$root/test/interop/run.py" "$@"; }
