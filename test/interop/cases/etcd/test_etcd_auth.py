"""Tests that tasks keep their etcd keys, and sidecars keep watching, when credentials change while shoal runs."""
import signal

from rig import check, etcd, test, wait_until
from rig.certificates import put_in_place
from rig.etcd_leases import AWAY, TTL_SECONDS, WARNING, Keys
from rig.etcd_members import row_of, task_of


@test(seconds=90)
def test_keys_and_watches_outlive_signed_tokens(scene):
    """The JWT tokens expire after 3 s, or about two lease keep-alives. Any change to a user also invalidates them."""
    cluster = etcd.Cluster(scene, options=etcd.jwt_options(scene, 3))
    settings = cluster.user_settings("shoal", "first")
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy, more=cluster.settings(**settings))
    tasks = [task_of(scene, cluster, f"web-{number}", ttl=f"{TTL_SECONDS}s", **settings) for number in (1, 2, 3)]
    ports = [task.service for task in tasks]
    etcd.wait_served(haproxy, *ports)
    keys = Keys(cluster)

    cluster.add_user("shoal", "first")
    keys.outlive("auth enable")
    cluster.user_settings("shoal", "second")
    for number in range(3):
        cluster.ctl("user", "add", f"other-{number}:password")
    keys.outlive("user add, with the next password in the file already")
    cluster.ctl("user", "passwd", "shoal", "--interactive=false", stdin="second\n")
    keys.outlive("the password's change in etcd")

    cluster.ctl("role", "add", "unrelated")
    tasks[0].signal(signal.SIGTERM)
    # The timeout is shorter than the lease, so this passes only if the task deletes its key.
    etcd.wait_served(haproxy, *ports[1:], timeout=2)
    check(sidecar.log.count(AWAY) == 0, f"the sidecar saw an outage:\n{sidecar.log.tail()}")
    for program in (sidecar, *tasks):
        check(program.log.count(WARNING) == program.log.count("rejects the new password") == 1,
              f"not that one warning:\n{program.log.tail()}")


@test(seconds=90)
def test_keys_outlive_simple_tokens_passwords_and_permissions(scene):
    cluster = etcd.Cluster(scene)
    cluster.add_user("shoal", "first")
    settings = cluster.user_settings("shoal", "first")
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy, more=cluster.settings(**settings))
    task = task_of(scene, cluster, "web-1", ttl=f"{TTL_SECONDS + 2}s", **settings)
    etcd.wait_served(haproxy, task.service)
    keys = Keys(cluster)

    cluster.ctl("user", "passwd", "shoal", "--interactive=false", stdin="second\n")
    wait_until(lambda: "etcd.password_file" in row_of(task)["reason"], 10, "the task names the password")
    cluster.user_settings("shoal", "second")
    wait_until(lambda: not row_of(task)["reason"], 10, "the new password is taken")

    cluster.ctl("user", "revoke-role", "shoal", "shoal")
    if etcd.version() >= (3, 5, 28):  # Older versions renew a lease without checking permissions.
        wait_until(lambda: "grant-permission" in row_of(task)["reason"], 10, "the task names the permission")
    cluster.ctl("user", "grant-role", "shoal", "shoal")
    keys.outlive("a new password and a role that was missing")
    check(sidecar.log.count(AWAY) == 0, f"the sidecar saw an outage:\n{sidecar.log.tail()}")

    cluster.nodes[0].kill()
    cluster.nodes[0].start()
    sidecar.log.wait_for("etcd is followed again", 10)
    keys.outlive("a restart")

    cluster.ctl("auth", "disable")
    cluster.user = None
    keys.outlive("auth disable")
    check(task.stop(timeout=20) == 0 and cluster.get() == {}, "the key has stayed")
    check(sidecar.log.count(AWAY) == 1, f"the sidecar saw an outage:\n{sidecar.log.tail()}")


@test(seconds=60)
def test_a_new_certificate_is_shown_when_the_old_name_is_denied(scene):
    """Also tests that a task with a password keeps its key when authentication is enabled, even though its certificate
    names no etcd user."""
    certificates = etcd.Certificates(scene)
    cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True)
    files = scene.path("client.crt"), scene.path("client.key")
    put_in_place(certificates.client("old"), files)
    nobody = dict(zip(("cert_file", "key_file"), certificates.client("nobody")))
    ttl = f"{TTL_SECONDS}s"
    tasks = [task_of(scene, cluster, "by-name", ttl=ttl, cert_file=files[0], key_file=files[1]),
             task_of(scene, cluster, "by-password", ttl=ttl, **nobody, **cluster.user_settings("new", "password"))]
    keys = Keys(cluster)
    put_in_place(certificates.client("new"), files)
    cluster.add_user("new", "password")
    keys.outlive("auth enable")
    for task in tasks:
        task.signal(signal.SIGTERM)
    wait_until(lambda: not cluster.get(), 2, "both have deleted their keys")
