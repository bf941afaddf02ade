"""Tests the roles of "A role for each service" in docs/reference/etcd.md, with etcd's authentication on."""
import json
import subprocess

from rig import POOL, SHOAL, Failure, check, documents, etcd, test, wait_until
from rig.etcd_members import Place

RULE = f"_shoal:{etcd.PREFIX}:rule/{POOL}"


def create_roles(cluster):
    """Runs the manual's commands, and gives each role a user of the same name. `blog` is a second service."""
    commands, = (block.text for block in documents.to_run(documents.text_of("docs/reference/etcd.md"))
                 if "role add shop" in block.text)
    for line in commands.splitlines():
        cluster.ctl(*line.split()[1:])
    for name in ("shop", "proxy", "operator"):
        cluster.ctl("user", "add", f"{name}:password")
        cluster.ctl("user", "grant-role", name, name)
    cluster.add_user("blog", "password", prefix=f"{etcd.PREFIX}blog/")


def is_denied(cluster, user, *words):
    root, cluster.user = cluster.user, (user, "password")
    try:
        cluster.ctl(*words)
        return False
    except Failure as failure:
        check("permission denied" in str(failure), failure)
        return True
    finally:
        cluster.user = root


@test(seconds=60)
def test_a_services_role_in_etcd_guards_the_keys_of_others_but_not_their_backend(scene):
    cluster = etcd.Cluster(scene)
    create_roles(cluster)

    def settings_of(user, **more):
        return cluster.settings(**cluster.user_settings(user, "password"), **more)

    haproxy = scene.haproxy(bare=True)
    scene.sidecar(haproxy, more=settings_of("proxy"))
    shop, _ = (scene.task((), name, more={
        **settings_of(name, prefix=f"{etcd.PREFIX}{name}/", value="json"), "node": {"tags": {"version": name}}})
        for name in ("shop", "blog"))
    wait_until(lambda: len(etcd.served_ports(haproxy)) == 2, 15, "both services in rotation")
    blogs_key = f"{etcd.PREFIX}blog/blog"
    stored, = json.loads(cluster.ctl("get", blogs_key, "-w", "json"))["kvs"]
    blogs_port = int(json.loads(cluster.get()[blogs_key])["address"].rpartition(":")[2])

    for words in (("get", blogs_key), ("put", blogs_key, "127.0.0.1:1"), ("del", blogs_key),
                  ("lease", "revoke", f"{stored['lease']:x}"), ("put", RULE, "version=blog 0%")):
        check(is_denied(cluster, "shop", *words), f"the service may {words}")
    for user in ("proxy", "operator"):
        check(is_denied(cluster, user, "del", blogs_key), f"the {user} may delete a task's key")

    def operate(*words):
        done = subprocess.run([SHOAL, *words], capture_output=True, text=True, check=False, timeout=30, env={
            "SHOAL_ETCD_ENDPOINTS": cluster.endpoints[0], "SHOAL_ETCD_USER": "operator",
            "SHOAL_GOSSIP_ENABLED": "false", "SHOAL_ETCD_PASSWORD_FILE": scene.path("password-of-operator")})
        check(done.returncode == 0, f"{words}: {done.stdout}{done.stderr}")
    cluster.user_settings("operator", "password")
    operate("share", POOL, "version=shop", "0%")
    operate("wait", "--tag", "version=blog", "--serving", "1")
    check("version=shop 0%" in cluster.get(RULE)[RULE], "the operator's rule is not in etcd")
    check(shop.stop(timeout=20) == 0 and list(cluster.get()) == [blogs_key], "the task has not deleted its key")

    # The manual warns of this: etcd does not look at the backend that a value names.
    intruder = Place()
    check(not is_denied(cluster, "shop", "put", f"{etcd.PREFIX}shop/intruder",
                        json.dumps({"address": intruder.address, "backend": POOL})), "the service may not write")
    etcd.wait_served(haproxy, blogs_port, intruder)
