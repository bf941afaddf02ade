"""Tests what shoal says and does when a token or the setting that requires tokens is wrong or forgotten."""
import pathlib
import re
import shlex
import subprocess

from rig import SHOAL, check, free_port, own_network, own_run_directory, test, wait_until
from rig.cli import commands
from rig.proxy.client import RoutedLoad
from rig.trust.cluster import APP, SECRET, SHOP, Commands, TokenProxy, serving, token_task


def deploy_fails(scene, pipeline, name, token, says, **settings):
    """Deploys a task with this token, and checks that the deployment fails long before its timeout."""
    file = pathlib.Path(scene.path(f"{name}.token"))
    file.write_text(token.text, encoding="ascii")
    more = {"node.tags": {"version": name}, "trust": {"token_file": str(file)}, **settings}
    task = token_task(scene, name, None, more, start=False)
    script = f"{shlex.join([SHOAL, '-c', task.config])} >{task.log.path} 2>&1 &"
    reasons = [f"the task {name} is refused", says]
    pipeline.run(f"deploy web version={name}", 1, reasons, ["--", "/bin/sh", "-c", script])


@test(seconds=120)
def test_a_token_that_would_expire_before_the_verdict_changes_nothing(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP} --backend web")
    serving(scene, proxy, "web-1", token, more={"node.tags": {"version": "v1"}})
    proxy.command("share", "web", "version=v1", "100%")
    token_task(scene, "web-2", token, {"node.tags": {"version": "v2"}})
    pipeline = Commands(SHOAL_TOKEN=proxy.token("--operator --expires 3m").text, SHOAL_WORKER_PROBATION="3m")
    pipeline.run("wait --backend web --tag version=v2 --serving 1 --timeout 40s")
    for line in ("deploy web version=v2", "rollout web version=v2 --steps 50,100", "renew web-1"):
        pipeline.run(line, 1, ["the operator's token expires in"])
        check(proxy.in_rotation("web") == {"web-1"}, f"`shoal {line}` has moved requests")
    pipeline.run("deploy web version=v2 --probation 3s", says=["deployed version=v2"])


@test(seconds=90)
def test_a_deployment_does_not_say_that_a_revoked_task_has_ended(scene):
    proxy = TokenProxy(scene)
    old, new = (proxy.token(f"--route {APP} --backend web") for _ in range(2))
    serving(scene, proxy, "web-1", old, more={"node.tags": {"version": "v1"}})
    proxy.command("share", "web", "version=v1", "100%")
    task = token_task(scene, "web-2", new, {"node.tags": {"version": "v2"}})
    command = commands.begin(proxy, "deploy", "web", "version=v2", "--probation", "60s")
    check(any("watching the new tasks" in line for line in command.stdout), "there is no probation")
    proxy.command("token", "revoke", new.id)
    commands.end(command, 1, ["the new task web-2 has disappeared from the cluster"])
    check(task.running(), "the revoked task has exited")


@test(seconds=150)
def test_a_deployment_fails_with_the_reason_why_its_token_is_refused(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token, revoked = (proxy.token(f"--route {APP} --backend web") for _ in range(2))
    operator = proxy.token("--operator")
    pipeline = Commands(SHOAL_TOKEN=operator.text, TMPDIR=scene.dir)
    serving(scene, proxy, "web-1", token, more={"node.tags": {"version": "v1"}})
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=1)
    proxy.command("token", "revoke", revoked.id)
    deploy_fails(scene, pipeline, "v2", revoked, f"{revoked.id} is revoked")
    deploy_fails(scene, pipeline, "v3", token, f"{SHOP} is not in the token", task={"route": [SHOP]})
    check(proxy.in_rotation("web") == {"web-1"}, "the old task has not stayed alone in rotation")
    load.finish()

    # Another service's task must not be able to make a deployment fail.
    token_task(scene, "stranger", proxy.token("--backend other"), {"task": {"backend": "web"}})
    wait_until(lambda: "stranger" in proxy.refusals(), 20, "the refusal of the stranger")
    listed = [row["node"] for row in pipeline.json("servers")["servers"]]
    check("stranger" not in listed, f"the servers are {listed}")
    proxy.command("token", "revoke", operator.id)
    pipeline.run("servers", 1, [f"{operator.id} is revoked"])


@test(seconds=90)
def test_a_proxy_does_not_start_if_it_has_lost_its_requirement_of_tokens(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    Commands().run("doctor", 1, ["give it a token"], ["--control-socket", proxy.settings["control"]["socket"]])
    check(proxy.stop() == 0, "the proxy did not stop with 0")
    proxy.change({"trust": {"require_token": None}})
    Commands().run(f"proxy -c {proxy.config}", 78, ["has required tokens before", "--require-token=false"])
    proxy.change({"trust": {"require_token": False}})
    proxy.start()
    proxy.restart({"trust": {"require_token": None, "report_only": True}})
    proxy.restart({"trust": {"report_only": None}})

    own_directory = Commands(STATE_DIRECTORY=scene.dir)
    pathlib.Path(scene.path("trust")).mkdir()
    pathlib.Path(scene.path("trust"), "required").touch()
    own_directory.run("sidecar --local", 78, ["this sidecar has required tokens before"])

    Commands().run("task --token shoal1_x -- true", 64, ["set SHOAL_TOKEN, or use --token-file"])
    Commands(SHOAL_TOKEN="").run("config check task -- true", says=["SHOAL_TOKEN is empty"])


@test(seconds=150)
def test_no_error_shows_a_token_that_is_given_in_a_wrong_place(scene):
    own_network()
    own_run_directory()
    token = Commands(SHOAL_TRUST_SECRET=SECRET).token(f"--route {APP} --seed 127.0.0.1:{free_port()}").text
    pieces = {token[at:at + 12] for at in range(len("shoal1_"), len(token) - 12)}
    lines = [["token", "revoke", f"x{token}"], [token]]
    for command in ("task", "proxy", "token", "drain", "deploy", "share", "members", "keys", "explain"):
        flags = set(re.findall(r"(?m)^ +(?:-\w, )?(--[a-z-]+)", Commands().run(f"help {command}")))
        lines += [[command, token], [command, f"--unknown={token}"], *([command, flag, token] for flag in flags)]
    for words in lines:
        done = subprocess.run([SHOAL, *words], capture_output=True, text=True, timeout=30, check=False, cwd=scene.dir,
                              stdin=subprocess.DEVNULL, env=Commands().env)
        said = done.stdout + done.stderr
        check(not any(piece in said for piece in pieces), f"{[word[:20] for word in words]} shows the token: {said}")
    Commands().run(f"task --node {token} -- true", 78, ["is a token; put it into SHOAL_TOKEN"])


@test(seconds=120)
def test_a_task_keeps_its_name_when_it_restarts_with_a_new_token(scene):
    proxy = TokenProxy(scene)
    bind = {"gossip": {"bind": f"127.0.0.1:{free_port()}"}}
    task = serving(scene, proxy, "web-1", proxy.token(f"--route {APP}"), more=bind)
    for end in (task.stop, task.kill):
        token = proxy.token(f"--route {APP}")
        end()
        task.env = {"SHOAL_TOKEN": token.text}
        task.start()
        wait_until(lambda token=token: proxy.tokens()[token.id]["tasks"] == 1, 30, "the task's return")
        wait_until(lambda: proxy.client.who(APP) == "web-1", 30, "the task's requests")
        names = {row["node"] for row in proxy.get("/v1/servers")["servers"] if row["state"] == "serving"}
        check(names == {"web-1"}, f"the task now has the name {names}")
