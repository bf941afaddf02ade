"""The documents: what they name is there, and each command in them is run, or is marked as not run."""
import glob
import os
import re

from rig import AS_ROOT, ROOT, SHOAL, Failure, Log, check, documents, keeping, need_namespaces, test

CASES = os.path.join(ROOT, "test", "interop", "cases")


def interop_tests(name):
    paths = glob.glob(os.path.join(CASES, "*", f"test_{name}.py"))
    if not paths:
        return set()
    with open(paths[0], encoding="utf-8") as f:
        return set(re.findall(r"^def test_(\w+)\(", f.read(), re.M))


def unit_tests(name):
    path = os.path.join(ROOT, "test", "unit", f"{name}.cc")
    if not os.path.exists(path):
        return set()
    with open(path, encoding="utf-8") as f:
        return set(re.findall(r'TEST_CASE\(\s*"((?:[^"\\]|\\.)*)"', f.read()))


@test(seconds=20)
def test_the_tests_that_the_compatibility_table_names_exist(scene):
    with open(os.path.join(ROOT, "test", "docs", "serf-traps.md"), encoding="utf-8") as f:
        text = f.read()
    named = [n for n in re.findall(r"`([a-z_]+(?:/[a-z_]+)?): ([^`]+)`", text) if n != ("file", "name")]
    check(len(named) > 60, f"only {len(named)} tests are named")
    missing = [f"{file}: {name}" for file, name in named
               if name not in (unit_tests(file) if "/" in file else interop_tests(file))]
    check(not missing, "no such tests: " + "; ".join(missing))
    rows = [int(n) for n in re.findall(r"^\| (\d+) \|", text, re.M)]
    check(rows == list(range(1, 47)), f"the table's rows are {rows}")
    said = {name for file, name in named if "/" not in file}
    every = {name for path in glob.glob(os.path.join(CASES, "*", "test_*_rules.py"))
             for name in interop_tests(os.path.basename(path)[5:-3])}
    check(every - said <= {"a_leave_intent_about_itself_is_refuted"}, f"rules that no row names: {every - said}")


@test(seconds=60)
def test_the_documents_name_no_command_setting_variable_or_place_that_is_not_there(scene):
    found = [f"{path}:{fault}" for path in documents.documents()
             for fault in documents.faults(path, documents.text_of(path), scene.dir)]
    check(not found, "\n".join(found))
    index = documents.text_of("docs/README.md")
    unsaid = [path for path in documents.documents() if path.startswith("docs/")
              and path.removeprefix("docs/") not in ("README.md", *re.findall(r"[\w/-]+\.md", index))]
    check(not unsaid, f"docs/README.md does not name {unsaid}")


@test(seconds=20)
def test_every_example_of_a_grpc_service_speaks_http2(scene):
    texts = [*map(documents.text_of, (*documents.documents(), "shoal.toml.example")),
             documents.settings()["task.service"]["example"]]
    services = [found for text in texts for found in re.findall(r'(?s)name = "grpc".*?(?:\}|\n\n)', text)]
    check(len(services) >= 2 and all('protocol = "h2"' in service for service in services), f"{services}")


@test(seconds=20)
def test_the_readme_installs_the_packages_that_ci_builds_with(scene):
    needed = re.search(r'(?m)^BUILD_PACKAGES="([^"]+)"', documents.text_of("test/setup/packages.sh"))[1].split()
    named = re.search(r"apt-get install (.+)", documents.text_of("README.md").replace("\\\n", ""))[1].split()
    check(set(named) == {*needed, "haproxy", "curl"}, f"README.md and test/setup/packages.sh differ: {named}, {needed}")


@test(seconds=60)
def test_the_log_has_the_events_that_its_document_explains(scene):
    said = documents.events_of(documents.text_of("docs/reference/log.md"))
    check(len(said) > 80, f"the document has only {len(said)} events")
    ghosts = sorted(said - documents.still_logged(said))
    check(not ghosts, f"docs/reference/log.md has lines that the program never writes: {ghosts}")


@test(seconds=60)
def test_what_the_runbook_tells_to_look_for_is_what_the_program_says(scene):
    wanted, texts = documents.words_to_look_for(documents.text_of("docs/troubleshooting.md")), list(documents.sources())
    check(len(wanted) > 60, f"only {len(wanted)}")
    ghosts = sorted(words for words in wanted if not any(words in text for text in texts))
    check(not ghosts, f"the program says nothing like {ghosts}")


@test(seconds=60)
def test_the_packaged_haproxy_configuration_says_why_of_each_line_and_is_the_one_that_is_explained(scene):
    text = documents.text_of("packaging/haproxy.cfg")
    lines = [line.strip() for line in text.splitlines()]
    bare = [line for above, line in zip(["", *lines], lines)
            if line and "#" not in line and not above.startswith("#") and not documents.SECTION.match(line)]
    check(not bare, f"packaging/haproxy.cfg does not say why of {bare}")
    said = [line.split("#")[0] for line in lines]
    page = "docs/reference/haproxy-configuration.md"
    table = documents.text_of(page).partition("| line | why |")[2].partition("\n\n")[0]
    rows = re.findall(r"(?m)^\| (no )?(`.+?`(?:, (?:no )?`.+?`)*) \|", table)
    check(len(rows) > 12, f"the table has {len(rows)} rows")
    for absent, cell in rows:
        for line in re.findall(r"`(.+?)`", cell):
            there = any(line in have if not absent else have.startswith(line) for have in said)
            check(there != bool(absent), f"{page} is wrong about {absent}{line}")


FENCE = "```"
BROKEN = (  # What is written, what is said of it.
    (f"{FENCE}\nls\n{FENCE}\n", "no language"),
    (f"{FENCE}bash\nls\n{FENCE}\n", "unknown language"),
    (f"{FENCE}sh\nls\n", "never closed"),
    ("Like this:\n\n    shoal health\n", "indented block"),
    (f"<!-- not run: no reason -->\n\n{FENCE}sh\nls\n{FENCE}\n", "mark without a fence"),
    (f"<!-- not run: it would not end -->\n{FENCE}sh\nshoal tusk --join a\n{FENCE}\n", "no command tusk"),
    (f"{FENCE}sh\nx=$(shoal status --fast)\n{FENCE}\n", "no flag --fast"),
    (f"{FENCE}toml\n[gossip]\nseeds = 1\n{FENCE}\n", "no such setting"),
    (f"{FENCE}toml\nrole = \"sidecar\"\n[haproxy]\ngrace = \"1s\"\n{FENCE}\n", "must be from 10s"),
    (f"{FENCE}cfg\nbackend a\n    balans leastconn\n{FENCE}\n", "balans"),
    (f"{FENCE}cfg\noption redispatch 7\n{FENCE}\n", "not in packaging/haproxy.cfg"),
    (f"{FENCE}json\n{{'a': 1}}\n{FENCE}\n", "1: "),
    (f"{FENCE}proto\nuint32 port = 77;\n{FENCE}\n", "stand in no file"),
    ("Use `shoal keys rotate`.", "no keys rotate"),
    ("Use `shoal members\n--color`.", "no flag --color"),
    ("Set `task.drain_timout`.", "no setting task.drain_timout"),
    ("Ask `GET /v1/explain`.", "no GET /v1/explain"),
    ("Set `SHOAL_GOSSIP_SEEDS`.", "no variable SHOAL_GOSSIP_SEEDS"),
    ("See [there](nowhere).", "not there"),
    ("See [there](docs/workers.md#nowhere).", "no such heading"),
)


@test(seconds=60)
def test_what_is_wrong_in_a_document_is_found(scene):
    for text, said in BROKEN:
        found = documents.faults("README.md", text, scene.dir)
        check(len(found) == 1 and said in found[0], f"{text!r}: {found}")
    good = (f"{FENCE}sh\nshoal health --ready || true\n{FENCE}\n\nUse `shoal keys install -`, `SHOAL_GOSSIP_KEY`, see "
            "[here](docs/reference/worker.md#ready).\n")
    check(not documents.faults("README.md", good, scene.dir), "found in a good one")
    run_document(scene, f"{FENCE}sh\ntrue\n{FENCE}\n")
    for commands, said in (("echo one\nfalse", "line 3"), ("false | cat; sleep 60 & ls nowhere", "line 2")):
        fault = fault_of_run(scene, f"{FENCE}sh\n{commands}\n{FENCE}\n")
        check(said in fault, f"{commands}: {fault}")
    for printed, fits in (("one 2 three", True), ("one   2 three", True), ("one 2", False), ("three", False)):
        text = f"{FENCE}sh\necho; echo '{printed}'; echo noise\n{FENCE}\n\n{FENCE}text\none … three\nnoise\n{FENCE}\n"
        check(bool(fault_of_run(scene, text)) != fits, f"{printed} for `one … three`")
    hidden = f"<!--\n{FENCE}sh\nfalse\n{FENCE}\n-->\n"
    check("line 3" in fault_of_run(scene, hidden), "what a comment hides is not run")


def fault_of_run(scene, text):
    try:
        run_document(scene, text)
    except Failure as failure:
        return str(failure)
    return ""


# A machine of the document's own: an address beside loopback, which a name leads to; /etc and /run as they are, to be
# written to. What was started ends with its first process.
MACHINE = """
set -e
ip link set lo up
ip link add eth0 type veth peer name far
ip addr add 10.0.0.10/24 dev eth0
ip link set eth0 up
ip link set far up
mount -t tmpfs none /run
mkdir /run/haproxy
cp -a /etc /run/etc
mount --bind /run/etc /etc
printf '127.0.0.1 localhost\\n10.0.0.10 haproxy.internal\\n' >/etc/hosts
exec "$@" bash -e ../document.sh </dev/null
"""
# What a document's paths lead to, besides files that its commands make.
REPOSITORY = ("README.md", "docs", "packaging", "proto", "shoal.toml.example")


def run_document(scene, text):
    """Each block of sh, top to bottom, in one bash that ends at the first command that fails."""
    machine = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    need_namespaces(*machine[1:])
    blocks = documents.to_run(text)
    # Line for line where it stands in the document, so that what bash says leads there.
    script = [""] * (text.count("\n") + 2)
    for block in blocks:
        script[block.line - 1] = f"exec >{scene.path(f'{block.line}.out')} 2>&1; PS4='+ line $LINENO: '; set -x"
        script[block.line:block.line + len(block.lines)] = block.lines
    for folder in ("bin", "work"):
        os.makedirs(scene.path(folder), exist_ok=True)
    for name in REPOSITORY:
        if not os.path.lexists(scene.path(f"work/{name}")):
            os.symlink(os.path.join(ROOT, name), scene.path(f"work/{name}"))
    if not os.path.lexists(scene.path("bin/shoal")):
        os.symlink(os.path.abspath(SHOAL), scene.path("bin/shoal"))
    with open(scene.path("document.sh"), "w", encoding="utf-8") as f:
        f.write("\n".join(script) + "\n")
    with open(scene.path("machine.sh"), "w", encoding="utf-8") as f:
        f.write(f"cd {scene.path('work')}\n{MACHINE}")
    trace = scene.path("trace")
    env = {"PATH": f"{scene.path('bin')}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": scene.path("work"),
           "LANG": "C.UTF-8", "PYTHONDONTWRITEBYTECODE": "1", "SHOAL_PROXY_DIR": "/run/proxy"}
    # What `set -x` says goes to a file of its own.
    program = scene.run("document",
                        [*AS_ROOT, "bash", "-c", f"exec 9>{trace}; BASH_XTRACEFD=9 exec \"$@\"", "bash", *machine,
                                     "bash", scene.path("machine.sh"), *keeping()], env=env)
    try:
        status = program.wait(120)
    except Failure:
        status = "no end after 120 s"
    outputs = {block.line: Log(scene.path(f"{block.line}.out")).text() for block in blocks}
    if status != 0:
        last = Log(trace).text().splitlines()[-1:]
        said = [text for text in outputs.values() if text][-1:] or [program.log.text()]
        raise Failure(f"{status}, at {last}\n{said[0][-2000:]}")
    for block in documents.read(text)[0]:
        if block.language in documents.OUTPUT and block.follows and block.follows.line in outputs:
            printed = outputs[block.follows.line]
            missing = documents.expected_in(printed, block)
            check(missing is None, f"{block.line}: {missing} is not in what was printed:\n{printed[-3000:]}")


WITH_A_MAP = """
```sh
cat >haproxy.cfg <<'END'
global
    stats socket /var/run/haproxy/admin.sock level admin
defaults
    mode http
backend web
    balance roundrobin
backend files
    balance roundrobin
FRONTEND
END
touch /etc/haproxy/routes.map
shoal sidecar --haproxy-backend web --haproxy-route-map /etc/haproxy/routes.map -- haproxy -W -db -f haproxy.cfg &
shoal task --join localhost --route '*.example.com' --backend web -- python3 packaging/examples/python/server.py &
shoal task --join localhost --route a.example.com/files --strip-prefix --backend files --worker-socket reserve \\
  -- python3 -m http.server {port} &
until [ "$(shoal servers | grep -c ' serving ')" = 2 ]; do sleep 0.1; done
```

```sh
ask() { curl -s -H "Host: $1" "localhost:8080$2" "${@:3}"; }
ask A.example.com:8080 /files/README.md | head -n 1
ask a.example.com /filesx
ask example.org / -o /dev/null -w '%{http_code}\\n'
ask a.example.com/files / -o /dev/null -w '%{http_code}\\n'
```

```text
# shoal
hello from python
404
400
```
"""


@test(seconds=90)
def test_the_manuals_frontend_routes_by_the_map_of_a_plain_sidecar(scene):
    blocks = documents.read(documents.text_of("docs/reference/routes.md"))[0]
    frontend, = (block for block in blocks if block.language == "cfg")
    run_document(scene, WITH_A_MAP.replace("FRONTEND", frontend.text))


def of_document(path):
    # More than a minute, so that they are not repeated with the sanitizers: they try the documents.
    @test(seconds=150)
    def run(scene):
        run_document(scene, documents.text_of(path))
    run.__name__ = "test_the_commands_of_" + re.sub(r"\W", "_", path.removesuffix(".md")).lower()
    return run


for _path in documents.documents():
    if documents.to_run(documents.text_of(_path)):
        _run = of_document(_path)
        globals()[_run.__name__] = _run
