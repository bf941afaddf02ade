"""Tests that the services of one server cannot harm each other, although nobody has set up tokens.
test/package/deb calls it.

The services are a shop and a blog, each in a unit as docs/proxy.md describes."""
import json
import re

from rig import check, wait_until
from rig.platforms.bystander import main_pid
from rig.platforms.guides import as_worker, connect, saved_token

# The worker answers with its argument, and does not start if that is "broken".
WORKER = """#!/usr/bin/perl
use IO::Socket; $SIG{TERM} = sub { exit 0 };
exit 1 if $ARGV[0] eq "broken";
my $listener = IO::Socket::INET->new_from_fd(3, "r+");
while (1) {
  my $client = $listener->accept or next;
  while (<$client>) { last if /^\\r?$/ }
  print $client "HTTP/1.1 200 OK\\r\\nConnection: close\\r\\nContent-Length: ", length $ARGV[0], "\\r\\n\\r\\n$ARGV[0]";
  close $client;
}
"""
HEADER_VALUE = "a-secret-of-the-shop"


def describe(machine, name, routes, word=None, lines=""):
    machine.write(f"/etc/shoal/{name}.toml", f"""role = "task"
task.route = {json.dumps(routes)}
worker.command = ["/usr/local/bin/worker", "{word or name}"]
worker.probation = "1s"
{lines}
""")


def answer_at(machine, url):
    host, _, path = url.partition("/")
    return machine.run(f"curl -sf -m 10 -H 'Host: {host}' http://127.0.0.1/{path}", fails=None).stdout


def wait_for(machine, url, word):
    wait_until(lambda: answer_at(machine, url) == word, 60, f"{word!r} at {url}")


def tokens_of(machine):
    return {token["name"]: token for token in json.loads(machine.says("shoal token list -o json"))["tokens"]}


def claim(machine, name, route, variables=""):
    """Runs a task for `route` as the worker of `name`. Returns what the route has answered meanwhile, and the log."""
    host, _, path = route.partition("/")
    machine.write("/usr/local/bin/intruder", WORKER, "755")
    said = as_worker(machine, name, f"""
{variables} timeout 5 shoal task --local --route {route} -- /usr/local/bin/intruder intruder 2>/tmp/log &
for _ in 1 2 3 4 5 6 7 8; do sleep 0.5; curl -s -m 1 -H 'Host: {host}' http://127.0.0.1/{path}; done
wait; echo; echo LOG; cat /tmp/log""")
    return said.partition("\nLOG\n")[::2]


def check_shut_out(machine, name, host, variables=""):
    """Checks that the worker of `name` can neither take a path of `host`, nor steer or read that service."""
    answers, log = claim(machine, name, f"{host}/admin/login", variables)
    check("intruder" not in answers, f"the worker of {name} has got the requests of {host}")
    check("shoal token" in log or "is not in the token" in log, f"the task is not told how to get a token: {log}")
    as_worker(machine, name, f"{variables} shoal maint --backend {host} --join 127.0.0.1", fails=True)
    for way in ("--join 127.0.0.1", "--control-socket @shoal/sidecar-7946", ""):
        said = as_worker(machine, name, f"{variables} shoal routes -o json {way}")
        check(HEADER_VALUE not in said, f"the worker of {name} can read a request_header with {way!r}")
    found = as_worker(machine, name, "cat /proc/[0-9]*/environ /var/lib/shoal-units/* /var/lib/shoal/proxy/trust/*")
    check(HEADER_VALUE not in found + as_worker(machine, name, "cat /etc/shoal/*"), f"{name} can read the header")
    check("shoal1_" not in found and "SHOAL_UNIT" not in found, f"the worker of {name} can read a token")


def start_before_the_proxy(machine):
    machine.run("systemctl disable --now haproxy && { test -e /usr/bin/shoal || dpkg -i ~root/shoal_*.deb; }")
    machine.run("echo SHOAL_LOCAL=true >>/etc/shoal/shoal.env")
    machine.write("/usr/local/bin/worker", WORKER, "755")
    describe(machine, "shop", ["shop.test"])
    machine.write("/etc/shoal/shop.env", f'SHOAL_ROUTE_OPTION="request_header=X-Key: {HEADER_VALUE}"\n', "600")
    describe(machine, "blog", ["blog.test"])
    machine.run("systemctl enable --now shoal-task@shop shoal-task@blog")
    tasks = main_pid(machine, "'shoal-task@*'")
    machine.run("systemctl enable --now shoal-proxy")
    for name in ("shop", "blog"):
        wait_for(machine, f"{name}.test", name)
    check(main_pid(machine, "'shoal-task@*'") == tasks, "the proxy's first start has restarted a task")


def keep_apart(machine):
    check(HEADER_VALUE in machine.says("shoal routes -o json"), "the header of shop.env is not in force")
    check_shut_out(machine, "blog", "shop.test")
    check_shut_out(machine, "blog", "shop.test", f"SHOAL_TOKEN={saved_token(machine, 'blog')}")
    wait_for(machine, "shop.test/admin/login", "shop")


def change_routes(machine, start_load):
    task, first = main_pid(machine, "shoal-task@blog"), saved_token(machine, "blog")
    load = start_load(machine, "-H 'Host: blog.test' http://127.0.0.1/")
    try:
        for routes, word in ((["blog.test", "old.test"], "blog"), (["blog.test", "new.test"], "broken"),
                             (["blog.test", "other.test"], "broken"), (["blog.test", "new.test"], "blog")):
            describe(machine, "blog", routes, word)
            machine.run("systemctl reload shoal-task@blog", fails=word == "broken")
            wait_for(machine, routes[1] if word == "blog" else "old.test", "blog")
            if "old.test" in routes:
                first = saved_token(machine, "blog")
        wait_until(lambda: tokens_of(machine)["unit:shoal-task@blog"]["routes"] == routes, 20, "the narrowed token")
        machine.run("systemctl reload shoal-task@blog")
    finally:
        codes = load.end()
    check(set(codes) == {"200"}, f"{len(codes)} requests: {set(codes)}")
    check(main_pid(machine, "shoal-task@blog") == task, "the task was restarted")
    answers, log = claim(machine, "blog", "old.test", f"SHOAL_TOKEN={first} SHOAL_TASK_BACKEND=blog.test")
    check("intruder" not in answers and "was replaced" in log, f"a former token still works: {answers} {log}")
    wait_for(machine, "blog.test", "blog")


def refuse_what_a_worker_controls(machine):
    data, override = "/var/lib/shoal-tasks/blog", "/etc/systemd/system/shoal-task@blog.service.d/override.conf"
    before = saved_token(machine, "blog")
    as_worker(machine, "blog", f"sed 's,new.test,shop.test/admin,' /etc/shoal/blog.toml >{data}/blog.toml && "
                               f"echo SHOAL_TASK_ROUTE=blog.test,shop.test/admin >{data}/env", fails=False)
    machine.run(f"cp /etc/shoal/blog.toml /etc/shoal/blog.kept && ln -sf {data}/blog.toml /etc/shoal/blog.toml")
    machine.run("systemctl reload shoal-task@blog", fails=True)
    machine.run("mv /etc/shoal/blog.kept /etc/shoal/blog.toml")
    machine.write(override, f"[Service]\nEnvironmentFile={data}/env\n")
    machine.run("systemctl daemon-reload && ! systemctl reload shoal-task@blog && ! systemctl restart shoal-task@blog")
    check(saved_token(machine, "blog") == before, "the worker has widened its token")
    check(f"no token is made from {data}/env" in machine.says("journalctl -u shoal-task@blog"), "the cause is not told")

    machine.write(override, """[Service]
Environment=SECOND=flag.test
ExecStart=
ExecStart=/usr/bin/shoal task -c /etc/shoal/%i.toml --route-option "response_header=X-A: b c" --route blog.test \\
  --route ${SECOND} -- /usr/local/bin/worker flags
""")
    machine.run("systemctl daemon-reload && systemctl restart shoal-task@blog")
    wait_for(machine, "flag.test", "flags")
    machine.run(f"rm {override} && systemctl daemon-reload && systemctl restart shoal-task@blog")


def warn_of_a_failing_start(machine):
    machine.run("chgrp nogroup /etc/shoal && chmod g+w /etc/shoal")
    said, cause = machine.run("shoal doctor", fails=True).stdout, "a user other than root can change /etc/shoal"
    check(re.search(rf"would not start again: .*/shop.toml, because {cause}(?!/)", " ".join(said.split())), said)
    machine.run("systemctl reload shoal-task@shop", fails=True)
    wait_until(lambda: f"{cause};" in machine.says("journalctl -u shoal-task@shop"), 10, "the journal to say why")
    machine.run("chgrp root /etc/shoal && chmod g-w /etc/shoal && systemctl reload shoal-task@shop")
    check("would not start" not in machine.run("shoal doctor", fails=None).stdout, "the warning has stayed")


def check_refused(machine, token):
    answers, log = claim(machine, "shop", "wiki.test", f"SHOAL_TOKEN={token}")
    check("intruder" not in answers and "is revoked" in log, f"a former token still works: {answers} {log}")


def retire_tokens(machine):
    """Renames a service back and forth, and takes its settings and its token away."""
    def names():
        return sorted(token["name"] for token in json.loads(machine.says("shoal token list -o json"))["tokens"])

    before = names()
    describe(machine, "wiki", ["wiki.test"])
    machine.run("systemctl start shoal-task@wiki")
    first = saved_token(machine, "wiki")
    machine.run("systemctl stop shoal-task@wiki && systemctl reload shoal-proxy && systemctl start shoal-task@wiki")
    check(saved_token(machine, "wiki") == first, "a stopped unit has lost its token")
    wait_for(machine, "wiki.test", "wiki")
    machine.run("systemctl stop shoal-task@wiki && mv /etc/shoal/wiki.toml /etc/shoal/pages.toml")
    machine.run("systemctl start shoal-task@pages")
    wait_for(machine, "wiki.test", "wiki")
    check_refused(machine, first)

    second = saved_token(machine, "pages")
    machine.run("systemctl stop shoal-task@pages && systemctl stop shoal-proxy")
    machine.run("mv /etc/shoal/pages.toml /etc/shoal/wiki.toml && systemctl start shoal-task@wiki")
    machine.run("systemctl start shoal-proxy")
    wait_for(machine, "wiki.test", "wiki")
    check_refused(machine, second)

    third = saved_token(machine, "wiki")
    machine.run("rm /var/lib/shoal-units/shoal-task@wiki.service.env && systemctl restart shoal-task@wiki")
    check_refused(machine, third)

    machine.run("mv /etc/shoal/wiki.toml /var/backups && systemctl reload shoal-proxy")
    wait_until(lambda: not answer_at(machine, "wiki.test"), 30, "the unit without settings to lose its route")
    machine.run("mv /var/backups/wiki.toml /etc/shoal")
    wait_for(machine, "wiki.test", "wiki")
    machine.run("systemctl stop shoal-task@wiki && rm /etc/shoal/wiki.toml && systemctl reload shoal-task@shop")
    wait_until(lambda: names() == before, 60, "the former tokens to leave the list")
    told = re.findall(r"the former token (\w+) .* is revoked", machine.says("journalctl -u 'shoal*'"))
    check(len(told) == len(set(told)), f"a token was revoked again: {told}")


def work_as_root(machine):
    for version in ("v1", "v2"):
        machine.run(f"shoal deploy root.test version={version} -- shoal task --local --route root.test "
                    f"--tag version={version} -- /usr/local/bin/worker {version}")
        wait_for(machine, "root.test", version)
    for routes in (["root.test"], ["root.test", "second.test"]):
        describe(machine, "roots", routes, "v2", 'node.local = true\nnode.tags = { version = "v2" }')
        start = "systemd-run --unit roots -p Type=notify shoal task -c /etc/shoal/roots.toml"
        machine.run(start if len(routes) == 1 else f"shoal renew --reload {main_pid(machine, 'roots')}")
    wait_for(machine, "second.test", "v2")
    machine.run("shoal maint --backend shop.test --join 127.0.0.1")
    check(not answer_at(machine, "shop.test"), "root cannot steer with --join")
    machine.run("shoal ready --backend shop.test")
    wait_for(machine, "shop.test", "shop")


def restart_while_the_proxy_is_down(machine):
    before = {name: token["id"] for name, token in tokens_of(machine).items()}
    machine.run("systemctl stop shoal-proxy")
    # Another user's proxy takes the port. It must learn nothing from a task that starts meanwhile.
    machine.run("systemd-run --unit other -p User=nobody -p PrivateTmp=yes "
                "shoal proxy --local --proxy-http 8080 --proxy-dir /tmp/proxy")
    other = "runuser -u nobody -- shoal routes -o json --control-socket @shoal/sidecar-7946"
    wait_until(lambda: machine.run(other, fails=None).returncode == 0, 30, "the other proxy")
    machine.run("systemctl restart shoal-task@shop")
    wait_until(lambda: "encrypt" in machine.says("journalctl -u other"), 30, "the task to try that proxy")
    check("shop.test" not in machine.says(other), "the task has announced itself to another user's proxy")
    machine.run("systemctl stop other && systemctl start shoal-proxy")
    wait_for(machine, "shop.test", "shop")
    after = {name: token["id"] for name, token in tokens_of(machine).items()}
    check(after == before and len(after) == 3, f"the tokens were {before}, and are {after}")


def replace_tokens(machine):
    machine.run(f"shoal token revoke {tokens_of(machine)['unit:shoal-task@blog']['id']}")
    machine.run("systemctl restart shoal-task@blog")
    wait_until(lambda: "delete the unit's file" in machine.run("shoal doctor", fails=None).stdout, 30, "the advice")
    check(not answer_at(machine, "blog.test"), "a restart has undone the revocation")
    machine.run("rm /var/lib/shoal-units/shoal-task@blog.service.env && systemctl restart shoal-task@blog")
    wait_for(machine, "blog.test", "blog")

    token = machine.says("shoal token --route blog.test --route new.test --name own")
    machine.write("/etc/shoal/blog.env", f"SHOAL_TOKEN={token}\n", "600")
    machine.run("systemctl restart shoal-task@blog")
    wait_until(lambda: tokens_of(machine)["own"]["tasks"] == 1, 30, "the user's token to be in use")


def restart_with_shop(machine, command):
    """Runs a command after which the proxy cannot hear the shop's task, and checks how that task is restarted."""
    task = main_pid(machine, "shoal-task@shop")
    machine.run(command)
    wait_until(lambda: main_pid(machine, "shoal-task@shop") not in (task, "0"), 60, "the task's restart")
    log = machine.says(f"journalctl -o cat _PID={task}")
    stop = re.search(r'"worker told to stop".*"elapsed_ms":(\d+)', log[log.rfind("stop requested"):])
    # A drain that is waited out takes 20 s.
    check(stop and int(stop[1]) < 10_000, f"the task has waited for a proxy that cannot hear it: {log}")


def open_the_proxy(machine):
    """Opens the proxy to other machines as docs/several-machines.md says, then on all addresses, and closes it."""
    connect([machine])
    ids = {name: token["id"] for name, token in tokens_of(machine).items()}
    describe(machine, "wiki", ["wiki.test"], lines='gossip.join = ["localhost"]')
    machine.run("systemctl start shoal-task@wiki && cp /etc/shoal/proxy.toml /var/backups")
    machine.run("sed -i /^SHOAL_LOCAL/d /etc/shoal/shoal.env")

    def check_served(address):
        for name in ("shop", "blog", "wiki"):
            wait_for(machine, f"{name}.test", name)
        wait_until(lambda: len(re.findall(rf"{address}:\d+ +alive", machine.says("shoal members"))) >= 4, 60, address)
        check(ids.items() <= {name: token["id"] for name, token in tokens_of(machine).items()}.items(), "new tokens")

    for bind, restart in (("10.0.0.10:7946", restart_with_shop), ("0.0.0.0:7946", type(machine).run)):
        machine.write("/etc/shoal/proxy.toml", f'role = "proxy"\ngossip.bind = "{bind}"\ntrust.require_token = true\n')
        restart(machine, "systemctl restart shoal-proxy")
        check_served("10.0.0.10")
    describe(machine, "wiki", ["wiki.test"], "moved", 'gossip.join = ["10.0.0.10"]')
    machine.run("systemctl restart shoal-task@wiki && systemctl reload shoal-task@shop")
    wait_for(machine, "wiki.test", "moved")
    describe(machine, "wiki", ["wiki.test"])
    machine.run("cp /var/backups/proxy.toml /etc/shoal && echo SHOAL_LOCAL=true >>/etc/shoal/shoal.env")
    restart_with_shop(machine, "systemctl restart shoal-proxy")
    check_served("127.0.0.1")
    machine.run("systemctl stop shoal-task@wiki && rm /etc/shoal/wiki.toml && systemctl reload shoal-proxy")


def leave_a_cluster_alone(machine):
    """Starts a proxy that is open from the start, beside a unit to which its owner has given no token."""
    machine.run("systemctl stop shoal-task@shop shell && rm -r /var/lib/shoal-units /var/lib/private/shoal/proxy")
    machine.write("/etc/shoal/proxy.toml", 'role = "proxy"\ngossip.bind = "0.0.0.0"\ntrust.require_token = true\n')
    machine.run("systemctl start shoal-proxy && systemctl start shoal-task@shop")
    check(not saved_token(machine, "shop"), "a unit has got a token for a cluster that its owner has set up")


def follow_the_owner(machine):
    """Turns the tokens off and on, loses and restores trust.dir, and lets the sidecar take the proxy's place."""
    machine.run("rm /etc/shoal/blog.env && systemctl restart shoal-task@blog")
    for variables in ("SHOAL_TRUST_REQUIRE_TOKEN=false", ""):
        machine.write("/etc/shoal/proxy.env", f"{variables}\n", "600")
        restart_with_shop(machine, "systemctl restart shoal-proxy")
        wait_for(machine, "shop.test", "shop")
        check(("requires no tokens" in machine.run("shoal doctor", fails=None).stdout) == bool(variables), variables)
    trust = "/var/lib/shoal/proxy/trust"
    for change in (f"mv {trust} /var/backups/trust", f"rm -r {trust} && mv /var/backups/trust {trust}"):
        restart_with_shop(machine, f"systemctl stop shoal-proxy && {change} && systemctl start shoal-proxy")
        wait_for(machine, "shop.test", "shop")
    restart_with_shop(machine, "systemctl disable --now shoal-proxy && systemctl start shoal-sidecar")
    check("requires no tokens" in machine.run("shoal doctor", fails=None).stdout, "the sidecar gets no note")
    wait_until(lambda: machine.says("shoal members --control-socket @shoal/sidecar-7946").count("alive") >= 3, 90,
               "the tasks to join the sidecar")


def use_defaults(machine):
    """Starts the packaged proxy without SHOAL_LOCAL, and then one from root's shell."""
    machine.run("systemctl disable --now haproxy && dpkg -i ~root/shoal_*.deb && systemctl start shoal-proxy")
    machine.write("/usr/local/bin/worker", WORKER, "755")
    describe(machine, "shop", ["shop.test"], lines='gossip.join = ["localhost"]')
    machine.run("systemctl start shoal-task@shop && systemctl reload shoal-proxy")
    wait_for(machine, "shop.test", "shop")
    check(list(tokens_of(machine)) == ["unit:shoal-task@shop"], "the task has no token")
    check(not re.search(r"(0\.0\.0\.0|\*|\[::\]):79\d\d", machine.says("ss -Hltn")), "the key has opened gossip")
    machine.run("shoal doctor && systemctl stop shoal-task@shop && systemctl stop shoal-proxy")
    machine.run("systemd-run --unit shell -p Type=notify shoal proxy --local --proxy-dir /srv/proxy")
    machine.run("systemd-run shoal task --local --route readme.test -- /usr/local/bin/worker readme")
    wait_for(machine, "readme.test", "readme")
    machine.run("systemctl start shoal-task@shop")
    wait_for(machine, "shop.test", "shop")


def check_neighbours(boot, start_load):
    """Yields a description of each step that passes. `boot` returns a fresh machine with the package's file."""
    with boot("neighbours") as machine:
        start_before_the_proxy(machine)
        yield "serves tasks that have started before the proxy has ever run"
        keep_apart(machine)
        yield "keeps a worker from another service's requests, state and headers, even with its own token"
        change_routes(machine, start_load)
        yield "changes a running task's token with its routes, also after failed reloads, and refuses the former token"
        refuse_what_a_worker_controls(machine)
        yield "makes a token from a unit's flags and variables, but from no file that its worker can change"
        warn_of_a_failing_start(machine)
        yield "tells through doctor which directory would keep a unit from starting"
        retire_tokens(machine)
        yield "revokes the token of a unit that is renamed or removed, and starts one that comes back"
        open_the_proxy(machine)
        yield "keeps the units' tokens when the proxy is opened to other machines, and closed again"
        work_as_root(machine)
        yield "lets root deploy tasks from a shell, and steer with --join"
        restart_while_the_proxy_is_down(machine)
        yield "keeps a task from another user's proxy, and its token through restarts"
        replace_tokens(machine)
        yield "keeps a revoked unit out, and prefers the user's token"
        follow_the_owner(machine)
        yield "restarts the tasks at once if the owner turns tokens off or on, or changes to the sidecar"
    with boot("defaults") as machine:
        use_defaults(machine)
        yield "uses tokens without SHOAL_LOCAL too, and leaves a proxy from a shell as it is"
        leave_a_cluster_alone(machine)
    yield "makes no tokens for a proxy that was open from the start"
