"""Runs each command that uses the control socket against a mock of that socket, with faults and signals, and compares
the results with test/vectors/recorded/socket-faults.txt. The README.md in that directory describes the format."""
import concurrent.futures
import contextlib
import difflib
import json
import signal
import subprocess
import threading

from rig import KEY_TEXT, SHOAL, check, own_run_directory, test
from rig.recorded.mock_socket import Case, run_case
from rig.recorded.player import FOLDER, IS_RECORDING

RECORDING = FOLDER / "socket-faults.txt"
HEADING = "# Commands meet a mock control socket. The cases are listed in test_socket_faults.py."
# At most 16 processes run at once, because only two of the concurrent cases may need a second process.
CASES_AT_ONCE, PAIRS_AT_ONCE = 14, 2
RETRIES = 2
# These commands never connect to a control socket.
WITHOUT_SOCKET = "config help install keygen proxy sidecar task version".split()

# A silent socket costs a command's whole timeout, so the cases name that fault separately. Steps at which a command
# keeps retrying for many seconds get only a few faults, for the same reason.
ANSWERS = "closes garbage 403 404 409 503 504"
QUICK = "missing refused closes cut garbage 403 404 409 503 504"
ALL = f"silent {QUICK}"
FEW = "closes garbage 404 503"
# The help of the commands states these exit codes. `health` and `doctor` count every fault as a failed check.
EXIT_CODES = {"garbage": 1, "not-http": 1, "403": 1, "404": 1, "409": 1, "missing": 69, "refused": 69, "silent": 75,
              "closes": 75, "cut": 75, "503": 75, "504": 75}
HEALTHY = [Case("healthy")]


def faults(names, *steps):
    return [Case(name, step) for step in steps or ["any"] for name in names.split()]


def signals(*steps):
    return faults("SIGINT SIGTERM SIGHUP", *steps)


def recovers(step):
    return [Case("closes", step, times=3)]


def command(line, *cases, **cluster):
    """Returns a list of (line, case, arguments for MockCluster)."""
    return [(line, case, cluster) for group in cases for case in group]


READING = [
    *command("health", HEALTHY, faults(ALL)),
    *command("health --ready", HEALTHY, faults("closes 503")),
    *command("status", HEALTHY, faults(f"{ALL} not-http")),
    *command("status -o json", faults(FEW)),
    *command("status --watch", faults("missing"), faults("503", "status after status"),
             recovers("status after status"), signals("status after status")),
    *command("members", HEALTHY, faults(ALL)),
    *command("servers", HEALTHY, faults(QUICK)),
    *command("servers --watch", recovers("servers after servers"), signals("servers after servers")),
    *command("events", HEALTHY, faults(QUICK)),
    *command("events --follow", faults(ANSWERS, "events after events"), recovers("events after events"),
             signals("events after events")),
    *command("explain web-1", HEALTHY, faults(ALL), faults(ANSWERS, "events"), faults(FEW, "status", "routes")),
    *command("explain http://app.localhost/", HEALTHY, faults(ANSWERS, "routes/lookup"), faults(FEW, "members")),
    *command("routes", HEALTHY, faults(ALL)),
    *command("routes http://app.localhost/", HEALTHY),
    *command("certificates", HEALTHY, faults(ALL)),
    *command("doctor", HEALTHY, faults(ALL), faults(FEW, "status")),
    *command("doctor --diff", HEALTHY, faults(QUICK)),
]
SIMPLE_CHANGES = [
    *command("keys list", HEALTHY, faults(QUICK)),
    *command(f"keys install {KEY_TEXT}", HEALTHY, faults(QUICK)),
    *command(f"keys use {KEY_TEXT}", HEALTHY, faults(FEW)),
    *command(f"keys remove {KEY_TEXT}", HEALTHY, faults(FEW)),
    *command("event deployed v2", HEALTHY, faults(QUICK)),
    *command("force-leave web-1", HEALTHY, faults(QUICK)),
    *command("weight web-1 50", HEALTHY, faults(QUICK)),
    *command("token --route app.localhost", HEALTHY, faults("silent missing closes garbage 403 404 409 503"),
             recovers("any"), signals("any")),
    *command("token list", HEALTHY, faults(QUICK)),
    *command("token revoke 9b03fcb7434a", HEALTHY, faults(QUICK)),
    *command("routes --remove app.localhost", HEALTHY, faults(ANSWERS, "routes/remove", "routes after routes/remove"),
             recovers("routes after routes/remove"), signals("routes after routes/remove")),
    *command("certificates --renew app.localhost", HEALTHY,
             faults(ANSWERS, "certificates/renew", "certificates after certificates/renew"),
             recovers("certificates after certificates/renew"), signals("certificates after certificates/renew")),
]
STEERING = [
    *command("drain web-1", HEALTHY, faults(ALL), faults(FEW, "servers")),
    *command("maint web-1", HEALTHY, faults(FEW)),
    *command("ready web-1", HEALTHY, faults(QUICK), faults(FEW, "survey")),
    *command("ready web-2", HEALTHY, faults("closes", "survey after steer"), recovers("survey after steer"),
             signals("survey after steer"), states={"web-2": "ejected"}),
    *command("drain web-1 web-2", HEALTHY, faults(f"silent {ANSWERS}", "steer"), faults("closes 503", "steer web-2")),
    *command("drain --tag version=v1", HEALTHY, faults(ALL), faults(ANSWERS, "survey", "members"),
             faults(FEW, "share")),
    *command("maint --backend web --tag version=v1 -o json", HEALTHY, faults(FEW, "share", "steer")),
    *command("drain web-1 --wait", HEALTHY, faults(FEW, "survey"), recovers("survey after steer"),
             signals("survey after steer")),
    *command("drain web-1 --wait --timeout 200ms", faults(QUICK, "any after steer")),
    *command("ready web-1 --wait --timeout 200ms", HEALTHY, faults(FEW, "survey after steer")),
    *command("drain web-1 --stop --wait", HEALTHY, faults("closes", "status"), signals("survey after steer")),
    *command("drain web-1 --stop --wait --timeout 200ms", faults("missing closes", "any after steer"), is_task=True),
    *command("maint --backend web", HEALTHY, faults(ALL), faults("closes garbage 403 404 409 504", "maintenance/set"),
             faults(FEW, "survey"), [Case("503", "maintenance/set", times=3)],
             recovers("maintenance/set after maintenance/set"), signals("maintenance/set after maintenance/set")),
    *command("maint --backend web --wait --timeout 200ms", HEALTHY, faults(FEW, "survey")),
    *command("ready --backend web --wait", HEALTHY, faults("closes 403", "maintenance/set"), recovers("survey")),
]
WAITING = [
    *command("wait --serving 2 --timeout 200ms", HEALTHY, faults(ALL), faults(ANSWERS, "members")),
    *command("wait --serving 2", recovers("any")),
    *command("wait --serving 3", signals("survey after members")),
    *command("wait --backend web --serving 2", HEALTHY, faults(FEW, "share")),
    *command("wait --backend nothing --serving 1 --timeout 200ms", HEALTHY),
    *command("wait --tag version=v1 --gone --timeout 200ms -o json", HEALTHY, faults(f"missing {FEW}")),
]
RENEWING = [
    *command("renew", HEALTHY, faults(QUICK), faults(FEW, "status"), is_task=True),
    *command("renew web-1", HEALTHY, faults(ALL), faults(ANSWERS, "renew/check"),
             faults("garbage 403 404 409", "renew/begin", "renew/poll"), faults("closes", "renew/poll"),
             recovers("renew/begin"), recovers("renew/poll"), recovers("survey after renew/poll"),
             signals("renew/poll", "survey after renew/poll")),
    *command("renew web-1 --timeout 2s", faults("closes 503", "renew/begin"), faults("504", "renew/poll"),
             faults("closes 404", "survey")),
    *command("renew --backend web", HEALTHY, faults(FEW, "share"),
             faults("403", "renew/check web-2", "renew/begin web-1", "renew/begin web-2")),
    *command("renew --tag version=v2 -o json", HEALTHY, faults("403", "renew/poll")),
    *command("renew --reload PID", HEALTHY, faults(ANSWERS), faults("garbage 403 404", "renew/reload"),
             signals("renew/poll"), is_task=True),
]
SHARING = [
    *command("share", HEALTHY, faults(ALL)),
    *command("share web version=v2 25%", HEALTHY, faults(f"silent {ANSWERS}", "share/set"),
             faults(QUICK, "any after share/set"), recovers("share after share/set"), signals("share after share/set")),
    *command("share web --clear", HEALTHY, faults(FEW, "any after share/set"), rule="version=v2 25%"),
    *command("rollout web version=v2 --steps 50,100 --hold 100ms --min-requests 0", HEALTHY, faults(QUICK),
             faults(ANSWERS, "survey"), faults(FEW, "members"), faults("closes garbage 403 404 409 503", "share/set"),
             faults("missing garbage 403 404 409 504", "any after share/set"),
             faults("403", "share/set version=v2 100%"), recovers("share after share/set")),
    *command("rollout web version=v2", signals("survey", "share after share/set")),
    *command("rollout web version=v2 -o json", faults("SIGINT 403", "share after share/set")),
    *command("rollout web version=v2 --check false", HEALTHY, faults("403 SIGTERM", "share/set version=v2 0%"),
             recovers("share/set version=v2 0%")),
]
OLD = "version=v1 100%"  # With this rule, web-2 does not serve yet, so a deployment goes through all its steps.
STAGE, HALFWAY, SWITCH = (f"share/set {OLD} version=v2 0%", f"share/set {OLD} version=v2 50%",
                          "share/set version=v2 100%")
DEPLOYING = [
    *command("deploy web version=v2", HEALTHY, faults(ALL), faults(ANSWERS, "members", "share", STAGE),
             faults("missing 403", f"any after {STAGE}"), faults("closes 403", SWITCH), faults("closes 403", "steer"),
             signals("survey", f"share after {STAGE}", f"survey after {STAGE}"),
             faults("SIGINT", f"survey after {SWITCH}"), faults("SIGTERM", "survey after steer"), rule=OLD),
    *command("deploy web version=v2 --keep-old", recovers(f"survey after {STAGE}"), rule=OLD),
    *command("deploy web version=v2 -o json", faults("closes"), faults("403", STAGE),
             faults("SIGINT", f"survey after {STAGE}"), rule=OLD),
    *command("deploy web version=v2 --keep-old -- sh start", HEALTHY, faults("SIGINT", SWITCH), absent=["web-2"]),
    *command("deploy web version=v2 --steps 50,100 --hold 100ms --min-requests 0 --keep-old", HEALTHY,
             faults("403", HALFWAY), rule=OLD),
    *command("deploy web version=v2 --steps 50,100", signals(f"share after {HALFWAY}"), rule=OLD),
    *command("deploy web --rollback", HEALTHY, faults(FEW), faults(ANSWERS, "share/set"),
             signals("share after share/set"), rule="version=v2 100%"),
]
CASES = [*READING, *SIMPLE_CHANGES, *STEERING, *WAITING, *RENEWING, *SHARING, *DEPLOYING]


def to_text(results):
    """`results` maps (command line, name of the case) to the lines of the result."""
    lines, keys = [HEADING], list(results)
    for before, key, following in zip([None, *keys], keys, [*keys[1:], None]):
        if before is None or before[0] != key[0]:
            lines += ["", f"$ shoal {key[0]}"]
        lines.append(f"? {key[1]}")
        if following is None or following[0] != key[0] or results[following] != results[key]:
            lines += results[key]
    return "\n".join(lines) + "\n"


def parse(text):
    results, line, result = {}, "", []
    for each in filter(None, text.splitlines()[1:]):
        if each.startswith("$ "):
            line = each.removeprefix("$ shoal ")
        elif each.startswith("? "):
            result = results[line, each[2:]] = [] if result else result
        else:
            result.append(each)
    return results


def run_all(scene):
    pairs = threading.Semaphore(PAIRS_AT_ONCE)

    def run(line, case, cluster):
        with pairs if {"--", "--check", "--reload"} & set(line.split()) else contextlib.nullcontext():
            return run_case(scene.dir, line, case, cluster)

    def is_probably_slow(row):
        return row[1].event == "silent" or row[0].startswith(("deploy", "renew web-1", "rollout"))

    with concurrent.futures.ThreadPoolExecutor(CASES_AT_ONCE) as pool:
        started = {row[:2]: pool.submit(run, *row) for row in sorted(CASES, key=is_probably_slow, reverse=True)}
    return {(line, str(case)): started[line, case].result() for line, case, _ in CASES}


@test(seconds=300, home="extra")
def test_commands_meet_socket_faults_and_signals_as_recorded(scene):
    own_run_directory()  # Some commands also look for tasks in the default locations.
    # The commands would inherit an ignored signal, as under nohup or in a shell's background job.
    for number in (signal.SIGINT, signal.SIGHUP):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)
    results = run_all(scene)
    if IS_RECORDING:
        RECORDING.write_text(to_text(results), encoding="utf-8")
        return
    recorded = parse(RECORDING.read_text(encoding="utf-8"))
    differences = [f"shoal {line}: {name}: no such case" for line, name in recorded if (line, name) not in results]
    for line, case, cluster in CASES:
        result, expected = results[line, str(case)], recorded.get((line, str(case)), [])
        # A busy machine can make a short timeout expire. Retries end with the first case that keeps differing, because
        # the test then fails anyway.
        for _ in range(0 if differences else RETRIES):
            if result != expected:
                print(f"note running again: shoal {line}: {case}")
                result = run_case(scene.dir, line, case, cluster)
        if result != expected:
            differences += [f"shoal {line}: {case}", *list(difflib.unified_diff(expected, result, lineterm=""))[3:]]
    check(not differences, "\n".join([f"the results (+) differ from {RECORDING.name} (-)", *differences,
                                      "if that is intended, run this test with SHOAL_TEST_RECORD=1"]))


@test()
def test_the_recorded_exit_code_of_a_shoal_that_fails_every_request_is_that_of_the_help(scene):
    recorded = parse(RECORDING.read_text(encoding="utf-8"))
    wrong = []
    for (line, name), result in recorded.items():
        is_check = line.startswith(("health", "doctor")) and "--diff" not in line
        if name in EXIT_CODES and result[-1] != f"= exit {1 if is_check else EXIT_CODES[name]}":
            wrong.append(f"shoal {line}: {name}: {result[-1]}")
    check(recorded and not wrong, "\n".join(wrong))


@test(home="extra")
def test_every_command_is_tried_with_socket_faults(scene):
    listed = json.loads(subprocess.run([SHOAL, "__commands"], capture_output=True, check=True).stdout)
    names = [f"{each['name']} {word}".strip() for each in listed if each["name"] not in WITHOUT_SOCKET
             for word in each["subcommands"] or [""]]
    check("status" in names, f"`shoal __commands` lists only {names}")
    tried = {f"{line} " for line, case, _ in CASES if case.event in ALL.split()}
    untried = [name for name in names if not any(line.startswith(f"{name} ") for line in tried)]
    check(not untried, f"add cases for these commands to CASES, or name them in WITHOUT_SOCKET: {untried}")
