"""Tests commands with `--join`, which work on a machine where no shoal is running.

Such a command forks a helper process, which queries the cluster without becoming a member."""
import base64
import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from rig import KEY_TEXT, POOL, SHOAL, check, children_of, etcd, is_running, test, wait_until
from rig.cli.pipeline import SEED, Pipeline
from rig.clients import Traffic
from rig.gossip.partition import until_all_answer
from rig.hosts import Hosts, haproxy_on, member_on, shoal_on, sidecar_on, task_on
from rig.shares.by_etcd import BASE, RULE, check_share, proxy as etcd_proxy, tagged_task, wait_listed, wait_serving
from rig.shares.releases import Release

NEW_KEY = base64.b64encode(bytes(range(1, 33))).decode()
RUNS = 12


def cluster(scene, hosts, tasks=("web-1", "web-2")):
    scene.key = KEY_TEXT
    haproxy = haproxy_on(scene, hosts, 1)
    proxy = sidecar_on(scene, hosts, 1, haproxy)
    started = [task_on(scene, hosts, 1, name) for name in tasks]
    haproxy.wait_in_rotation(*tasks)
    return haproxy, proxy, started


@test()
def test_commands_work_from_behind_nat_and_leave_no_trace(scene):
    with Hosts(2) as hosts:
        haproxy, proxy, (_, second) = cluster(scene, hosts)
        pipeline = Pipeline(hosts)
        pipeline.behind_nat()
        check(pipeline.members() == dict.fromkeys(("proxy", "web-1", "web-2"), "alive"), "the members, and no other")
        check("web-2" in pipeline.run("servers"), "servers")
        check("in rotation in 1 of 1" in pipeline.run("explain", "web-1"), "explain")
        for wish in ("maint", "drain"):
            pipeline.run(wish, "web-1", "--wait")
            check(not haproxy.in_rotation("web-1"), f"{wish} has not waited")
            pipeline.run("ready", "web-1")
            pipeline.run("wait", "--backend", POOL, "--serving", "2", "--timeout", "20s")
            check(haproxy.in_rotation("web-1"), "wait has not waited")
        pipeline.run("weight", "web-1", "7")
        wait_until(lambda: haproxy.server_of("web-1").weight == 7, 15, "HAProxy has the weight")
        pipeline.run("share", POOL, "version=v2", "0%")
        # The sidecar must pass the new traffic rule on to the other members.
        second.log.wait_for('share rule received.*"rule":"version=v2 0%"', 30)
        pipeline.run("share", POOL, "version=v3", "5%")
        rule = json.loads(proxy.command("share", POOL, "-o", "json"))["rule"]
        check(set(rule.split()) == {"version=v2", "0%", "version=v3", "5%"}, f"a second command has left {rule!r}")
        pipeline.run("share", POOL, "--clear")
        pipeline.run("event", "deploy", "begins")
        second.log.wait_for(r'"event":"user event".*"payload":"begins"', 15)

        check("3 of 3" in pipeline.run("keys", "install", NEW_KEY), "keys install")
        check("3 of 3" in pipeline.run("keys", "use", NEW_KEY), "keys use")
        pipeline.key = NEW_KEY
        check("3 of 3" in pipeline.run("keys", "remove", KEY_TEXT), "keys remove")
        check(KEY_TEXT not in until_all_answer(lambda: proxy.command("keys", "list")), "the old key is still there")

        began = time.monotonic()
        with ThreadPoolExecutor(4) as pool:
            lists = list(pool.map(lambda _: pipeline.run("servers"), range(RUNS)))
        scene.say(f"{RUNS} times `servers --join`, 4 at once: {time.monotonic() - began:.2f} s")
        check(all("web-1" in text for text in lists), "one of several at once")
        check(set(proxy.members()) == {"proxy", "web-1", "web-2"}, f"a command became a member: {proxy.members()}")
        told = [line for line in proxy.log.text().splitlines() if "command-" in line and "share rule" not in line]
        check(not told, f"the sidecar's log tells of the commands: {told}")

        second.kill()
        wait_until(lambda: pipeline.members()["web-2"] == "failed", 30, "web-2 has failed", every=0.5)
        pipeline.run("force-leave", "web-2", "--prune")
        wait_until(lambda: "web-2" not in proxy.members(), 15, "web-2 is forgotten", every=0.1)


@test()
def test_a_long_command_follows_the_cluster_and_its_helper_ends_with_it(scene):
    with Hosts(2) as hosts:
        _, proxy, _ = cluster(scene, hosts, ["web-1"])
        pipeline = Pipeline(hosts)
        watch = scene.run("watch", hosts.on(2, SHOAL, "servers", "--watch", "--join", SEED), env=pipeline.env())
        watch.log.wait_for("web-1", 15)
        helpers = children_of(watch.pid)
        check(len(helpers) == 1, f"its children: {helpers}")
        check("no shoal runs here" in pipeline.run("members", join=None, code=69), "it was taken for a shoal")
        # Ctrl-C signals the command's whole process group, including its helper process. The helper must survive such
        # signals, because the command may still need to reach the cluster before it exits.
        for number in (signal.SIGINT, signal.SIGTERM):
            os.kill(helpers[0], number)
        task_on(scene, hosts, 1, "web-2")
        watch.log.wait_for("web-2", 20)
        watch.kill()
        wait_until(lambda: not is_running(helpers[0]), 10, "the helper ends")
        check(set(proxy.members()) == {"proxy", "web-1", "web-2"}, f"a trace of it: {proxy.members()}")
        # Without a sidecar to query, the command must fail instead of reporting an empty server list.
        proxy.kill()
        check("no sidecar" in pipeline.run("servers", join=f"{SEED}:7947", code=75), "servers without a sidecar")


@test(seconds=120)
def test_a_rollout_with_join_goes_back_and_ctrl_c_leaves_no_process(scene):
    release = Release(scene)
    release.stage("v2-a", 50)
    pipeline, seed = Pipeline(), release.tasks["v1-a"].gossip
    pipeline.key = scene.key
    words = ["rollout", POOL, "version=v2", "--steps", "25,100"]
    rollout = scene.run("rollout", ["env", "--default-signal", SHOAL, *words, "--join", seed], env=pipeline.env())
    rollout.log.wait_for("step 1 of", 30)
    (helper,) = children_of(rollout.pid)
    os.killpg(rollout.pid, signal.SIGINT)
    check(rollout.wait(20) == 130 and rollout.log.find("the last share stays"), rollout.log.tail())
    check(not is_running(helper), "the helper has outlived the command")
    with release.traffic(0), release.traffic(1):
        said = pipeline.run(*words, "--hold", "1s", "--min-requests", "50", join=seed, code=1)
    check("rolled back" in said, said)
    release.check_served_by("v1")


@test()
def test_a_command_that_cannot_reach_the_cluster_says_why(scene):
    with Hosts(3) as hosts:
        scene.key = KEY_TEXT
        member_on(scene, hosts, 1, "proxy", allow=["10.77.0.1/32"])
        pipeline = Pipeline(hosts)
        hosts.drop(3, "")
        cases = [(["members"], {"env": {"SHOAL_GOSSIP_KEY": NEW_KEY}}, "SHOAL_GOSSIP_KEY"),
                 (["members"], {"env": {"SHOAL_GOSSIP_KEY": ""}}, "SHOAL_GOSSIP_KEY"),
                 (["members"], {"join": f"{SEED}:7999"}, "connection refused"),
                 (["members"], {"join": "10.77.0.3"}, "needs outgoing TCP and UDP"),
                 (["servers"], {}, "gossip.allow"),
                 (["members"], {"join": None, "env": {"SHOAL_GOSSIP_JOIN": f"{SEED}:7999"}}, "no shoal runs here")]
        with ThreadPoolExecutor(len(cases)) as pool:
            answers = list(pool.map(lambda case: pipeline.run(*case[0], code=69, **case[1]), cases))
        for answer, (_, _, wanted) in zip(answers, cases):
            check(wanted in answer, f"no word of {wanted}: {answer}")
        pipeline.run("members", "--control-socket", "@other", code=64)
        pipeline.key = None
        missing = {"SHOAL_GOSSIP_KEYRING_FILE": scene.path("missing.json")}
        check("no such file" in pipeline.run("members", env=missing, code=78), "a keyring that is not there")


@test()
def test_seeds_of_the_settings_serve_a_command_only_where_no_shoal_runs(scene):
    with Hosts(2) as hosts:
        scene.key = KEY_TEXT
        member_on(scene, hosts, 1, "far")
        pipeline = Pipeline(hosts)
        pipeline.key = None
        keyring, settings = scene.path("keyring.json"), scene.path("cluster.toml")
        with open(keyring, "w", encoding="ascii") as f:
            json.dump([KEY_TEXT], f)
        # Give the command a sidecar's settings file. The command must use the file's seeds and keyring, but ignore the
        # node name, bind address and snapshot directory.
        with open(settings, "w", encoding="ascii") as f:
            f.write(f'role = "sidecar"\n[node]\nname = "far"\n[gossip]\njoin = ["{SEED}"]\nbind = "{SEED}:7946"\n'
                    f'keyring_file = "{keyring}"\nsnapshot_dir = "{scene.path("snapshots")}"\n')
        check("1 of 1" in pipeline.run("keys", "install", NEW_KEY, "-c", settings, join=None), "by the file's seeds")
        with open(keyring, encoding="ascii") as f:
            check(json.load(f) == [KEY_TEXT], "the command has rewritten its keyring")
        check(not os.path.exists(scene.path("snapshots")), "the command has written a snapshot")
        pipeline.run("status", "-c", settings, join=None, code=69)

        near = shoal_on(scene, hosts, 2, "near", {
            "role": "sidecar", "node": {"name": "near"}, "control": {"socket": "@shoal/sidecar-7946"},
            "haproxy": {"socket": scene.path("no-haproxy.sock")}}).start()
        near.wait_status("near", "alive", 20)
        pipeline.key = KEY_TEXT
        check(set(pipeline.members(join=None, env={"SHOAL_GOSSIP_JOIN": SEED})) == {"near"}, "the shoal here is asked")
        check(set(pipeline.members()) == {"far"}, "--join names the cluster")


@test()
def test_commands_from_another_machine_with_etcd_alone(scene):
    store = etcd.Cluster(scene)
    sidecar = etcd_proxy(scene, store.settings(), "proxy")
    for version in ("v1", "v2"):
        tagged_task(scene, store.settings(), version)
    wait_listed(store, "proxy")
    wait_serving(2, sidecar)

    def ask(*words, to=store.endpoints[0], **options):
        return Pipeline().run(*words, "--etcd-endpoints", to, join=None, **options)

    ask("share", POOL, "version=v2", "20%")
    check_share(20, sidecar)
    check("20" in ask("share", POOL), "a second command does not see the rule")
    check("v1" in ask("servers"), "servers")
    check("in rotation" in ask("explain", "v2"), "explain")
    ask("wait", "--backend", POOL, "--tag", "version=v2", "--serving", "1", "--timeout", "20s")
    ask("wait", "--backend", POOL, "--tag", "version=v2", "--gone", "--timeout", "1s", code=1)
    with Traffic(sidecar.haproxy.http_port, rate=40):
        ask("rollout", POOL, "version=v2", "--steps", "100", "--hold", "1s", "--min-requests", "20")
    check_share(100, sidecar)
    check("needs gossip" in ask("drain", "v1", code=64), "drain")
    check("etcd.password_file" in ask("share", "--etcd-user", "u", "--etcd-password-file", scene.path("none"), code=78),
          "a password that is not there")
    lasting = {RULE, f"{BASE}remembered/{POOL}", f"{BASE}sidecar/proxy", *store.get(f"{BASE}haproxy/")}
    wait_until(lambda: set(store.get(BASE)) == lasting, 20, "only the rule is left", every=0.3)
    store.stop()
    check("nothing is listening there" in ask("share", POOL, "version=v2", "0%", code=69), "etcd is away")
