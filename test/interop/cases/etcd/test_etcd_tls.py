"""Tests TLS to a real etcd: which server certificates shoal trusts, which client certificate it presents, and what it
logs when the handshake fails. If both etcd and shoal support TLS 1.3, most tests make etcd require it."""
import json
import os
import shutil
import subprocess

from rig import SHOAL, accepts_tcp, check, etcd, free_port, http_get, own_tmpfs, test, wait_until
from rig.certificates import AUTHORITY, ED25519, FOR_CLIENTS, FOR_HERE, P384, P521, RSA, Certificate, put_in_place

UP, DOWN = "etcd answers", "no connection to etcd"
PREFACE = r"PRI \* HTTP/2.0"  # An HTTP/2 client sends this first after the TLS handshake.


def built_in_tls():
    return json.loads(subprocess.run([SHOAL, "version", "-o", "json"], capture_output=True, check=True).stdout)["tls"]


def has_tls13():
    return built_in_tls().startswith("1.2 and 1.3")


def newest_tls():
    """Returns the options that make etcd require TLS 1.3, if possible. etcd 3.4, as in Debian 12, has no such
    option."""
    return ["--tls-min-version", "TLS1.3"] if etcd.version() >= (3, 5) and has_tls13() else []


def expired(certificates, name):
    """Issues a server certificate for 127.0.0.1 that expired in 2021. Returns the paths of the certificate and key."""
    folder = os.path.dirname(certificates.ca_file)

    def path(file):
        return os.path.join(folder, file)

    certificates.issue(name, "serverAuth", "subjectAltName=IP:127.0.0.1")
    with open(path("ca.conf"), "w", encoding="ascii") as f:
        f.write(f"[ca]\ndefault_ca=here\n[here]\ndatabase={path('index')}\nnew_certs_dir={folder}\n"
                f"serial={path('number')}\ndefault_md=sha256\npolicy=any\n[any]\ncommonName=supplied\n"
                "[made]\nsubjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth\n")
    with open(path("index"), "w", encoding="ascii"):
        pass
    done = subprocess.run(["openssl", "ca", "-batch", "-notext", "-config", path("ca.conf"), "-create_serial",
                           "-cert", certificates.ca_file, "-keyfile", path("ca.key"), "-in", path(f"{name}.csr"),
                           "-extensions", "made", "-startdate", "20200101000000Z", "-enddate", "20210101000000Z",
                           "-out", path(f"{name}.crt")], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"openssl ca: {done.stderr}")
    return path(f"{name}.crt"), path(f"{name}.key")


def lone_sidecar(scene, name, endpoints, **more):
    """Starts a sidecar without a HAProxy. Such a sidecar still connects to etcd."""
    return scene.sidecar(name=name, socket_path=scene.path("no-haproxy.sock"),
                         more={"gossip": {"enabled": False}, "etcd": {"endpoints": endpoints, **more}})


def openssl_server(scene, pair, *options):
    """Starts `openssl s_server`, which logs what clients send and never responds. Returns the process, its port, and
    the path of the FIFO from which it reads commands."""
    port, keyboard = free_port(), scene.path("keyboard")
    os.mkfifo(keyboard)
    server = scene.run("openssl", ["sh", "-c", 'exec "$@" <>"$0"', keyboard, "openssl", "s_server", "-accept",
                                   f"127.0.0.1:{port}", "-alpn", "h2", "-cert", pair[0], "-key", pair[1], *options])
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 10, "OpenSSL listens")
    return server, port, keyboard


@test(seconds=90)
def test_a_task_and_a_sidecar_meet_over_tls_by_their_certificates(scene):
    certificates = etcd.Certificates(scene)
    cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True, options=newest_tls())
    names = dict(zip(("cert_file", "key_file"), certificates.client("shoal")))
    # etcd takes the user name from the client certificate. The user "shoal" gets only the permissions that it needs.
    for words in (("user", "add", "--no-password", "root"), ("user", "grant-role", "root", "root"),
                  ("role", "add", "backends"),
                  ("role", "grant-permission", "backends", "--prefix=true", "readwrite", etcd.PREFIX),
                  ("user", "add", "--no-password", "shoal"), ("user", "grant-role", "shoal", "backends"),
                  ("auth", "enable")):
        cluster.ctl(*words)
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=cluster.settings(**names))
    task = scene.task((), "web-1", more=cluster.settings(**names))
    key = etcd.PREFIX + "web-1"
    task.port = int(wait_until(lambda: cluster.get().get(key), 15, "the task stands in etcd", every=0.1).split(":")[1])
    etcd.wait_served(haproxy, task)
    check(http_get(haproxy.http_port)[0] == 200, "no page")
    check(proxy.log.count(UP) == 1 and proxy.log.count(DOWN) == 0, f"the sidecar's log:\n{proxy.log.tail()}")
    check(task.stop(timeout=30) == 0, "the task did not stop with 0")
    check(cluster.get() == {}, f"a key has stayed: {cluster.get()}")


@test(seconds=120)
def test_what_does_not_fit_is_told_with_what_to_do(scene):
    certificates, others = etcd.Certificates(scene), etcd.Certificates(scene, "others")
    plain = etcd.Cluster(scene, name="plain")
    open_to_all = etcd.Cluster(scene, name="open", tls=certificates, options=newest_tls())
    closed = etcd.Cluster(scene, name="closed", tls=certificates, client_certificates=True, options=newest_tls())
    ca, stranger = {"ca_file": certificates.ca_file}, others.client("shoal")
    shown = {"cert_file": stranger[0], "key_file": stranger[1]}
    cases = {
        "no-ca": (open_to_all, {}, "CN=shoal test authority, which is not in the system's CA bundle.*etcd.ca_file"),
        "wrong-ca": (open_to_all, {"ca_file": others.ca_file}, r"not in etcd.ca_file = \S*/others/ca.crt"),
        "no-certificate": (closed, ca, "requires a client certificate: set etcd.cert_file and etcd.key_file"),
        "strange-certificate": (closed, {**ca, **shown}, r"refuses our client certificate, .* = \S*/others/shoal.crt"),
        "tls-to-plain": (plain, ca, r"if it does not use TLS, write http://"),
        "plain-to-tls": (open_to_all, {}, "it may require https://"),
    }
    schemes = {"tls-to-plain": "https", "plain-to-tls": "http"}
    shoals = {name: lone_sidecar(scene, name, [f"{schemes.get(name, 'https')}://{cluster.nodes[0].address}"], **more)
              for name, (cluster, more, _) in cases.items()}
    for name, (_, _, words) in cases.items():
        shoals[name].log.wait_for(f"{DOWN}.*{words}", 20)
        check(shoals[name].log.count(DOWN) < 4, f"{name} goes on about it:\n{shoals[name].log.tail()}")
        check(shoals[name].running(), f"{name} has ended")

    # etcd rereads its certificate for each connection, so it needs no restart.
    good = [shutil.copy(path, path + ".good") for path in certificates.server]
    elsewhere = certificates.issue("elsewhere", "serverAuth", "subjectAltName=DNS:etcd1.example,IP:10.1.2.3")
    for pair, words in ((elsewhere, "is not for 127.0.0.1 but for etcd1.example, 10.1.2.3"),
                        (expired(certificates, "expired"), "the server's certificate expired on 2021-01-01")):
        put_in_place(pair, certificates.server)
        shoal = lone_sidecar(scene, os.path.basename(pair[0]), open_to_all.endpoints, **ca)
        shoal.log.wait_for(f"{DOWN}.*{words}", 20)
    put_in_place(good, certificates.server)
    shoal.log.wait_for(UP, 20)


@test(seconds=90)
def test_a_vanished_key_is_replaced_by_the_last_good_one_also_with_the_systems_authorities(scene):
    certificates = etcd.Certificates(scene)
    own_tmpfs("/etc/ssl/certs")
    shutil.copy(certificates.ca_file, "/etc/ssl/certs/ca-certificates.crt")
    cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True, options=newest_tls())
    cert_file, key_file = certificates.client("client-of-shoal")
    shoal = lone_sidecar(scene, "proxy", cluster.endpoints, cert_file=cert_file, key_file=key_file)
    shoal.log.wait_for(UP, 20)
    os.remove(key_file)
    mark = shoal.log.mark()
    cluster.nodes[0].kill()
    cluster.nodes[0].start()
    shoal.log.wait_for("the last good ones are", 20, mark)
    shoal.log.wait_for(UP, 20, mark)


@test(seconds=90)
def test_changed_files_count_from_the_next_connection_on(scene):
    certificates, others = etcd.Certificates(scene), etcd.Certificates(scene, "others")
    cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True, options=newest_tls())
    node = cluster.nodes[0]
    first, second = certificates.client("first"), certificates.client("second")
    files = scene.path("client.crt"), scene.path("client.key")
    put_in_place(first, files)
    shoal = lone_sidecar(scene, "proxy", cluster.endpoints, ca_file=certificates.ca_file, cert_file=files[0],
                         key_file=files[1])
    shoal.log.wait_for(UP, 20)

    def after_a_loss(pattern):
        mark = shoal.log.mark()
        node.kill()
        node.start()
        return shoal.log.wait_for(pattern, 20, mark)

    # If the certificate is replaced but the key is not, shoal logs the mismatch and keeps using the old pair.
    put_in_place(second[:1], files[:1])
    check("client.key is not the key" in after_a_loss("the last good ones are"), shoal.log.tail())
    wait_until(lambda: shoal.log.count(UP) == 2, 20, "the old pair serves")
    put_in_place(second, files)
    after_a_loss(UP)
    # To prove that shoal presents the new files, install a certificate that etcd rejects.
    put_in_place(others.client("stranger"), files)
    after_a_loss(f"{DOWN}.*refuses our client certificate")
    mark = shoal.log.mark()
    put_in_place(first, files)
    shoal.log.wait_for(UP, 20, mark)


@test(seconds=90)
def test_each_kind_of_certificate_connects_or_is_named(scene):
    usual = etcd.Certificates(scene)
    cluster = etcd.Cluster(scene, tls=usual, client_certificates=True, options=newest_tls())
    root = Certificate.existing(usual.ca_file)
    plain = root.issue("plain", FOR_CLIENTS)

    def expect(name, words, ca=root, own=plain):
        shoal = lone_sidecar(scene, name, cluster.endpoints, ca_file=ca.file, cert_file=own.chain, key_file=own.key)
        line = shoal.log.wait_for(f"{UP}|{DOWN}", 20)
        check(words in line, f"{name}: {line}")
        shoal.kill()

    rsa = root.issue("rsa", f"{FOR_HERE}\nextendedKeyUsage=serverAuth,clientAuth", RSA)
    limits = "nameConstraints=critical,permitted;DNS:localhost,permitted;IP:127.0.0.0/255.0.0.0"
    limited = root.issue("limited", f"{AUTHORITY}\n{limits}", P384)
    expect("rsa", UP, own=rsa)
    expect("p521-chain", UP, own=limited.issue("p521", FOR_CLIENTS, P521).traditional())
    pss = root.issue("rsa-ca", AUTHORITY, RSA).issue("pss", FOR_HERE, more=["-sigopt", "rsa_padding_mode:pss"])
    edwards = root.issue("edwards-ca", AUTHORITY, ED25519)
    inside = limited.issue("inside", FOR_HERE)
    outside = limited.issue("outside", f"{FOR_HERE},DNS:elsewhere.example")
    # etcd rereads its certificate for each connection, so it needs no restart.
    for server, file, ca, words in (
            (rsa, rsa.file, root, UP),
            (pss, pss.chain, root, UP),
            (inside, inside.file, limited, UP),
            (outside, outside.file, limited, "is for elsewhere.example, which is outside the name constraints"),
            (inside, inside.chain, root, "number 2 of the server's chain has critical name constraints"),
            (made := root.issue("ed25519", FOR_HERE, ED25519), made.file, root, "Ed25519"),
            (made := edwards.issue("by-ed25519", FOR_HERE), made.chain, root, "is signed with an Ed25519 key"),
            (made := root.issue("odd", f"{FOR_HERE}\n1.2.3.4=critical,DER:0500"), made.file, root,
             "the server's certificate has the critical extension 1.2.3.4"),
            (made := root.issue("for-clients", f"{FOR_HERE}\n{FOR_CLIENTS}"), made.file, root,
             "not valid for servers")):
        put_in_place((file, server.key), usual.server)
        expect(f"to-{os.path.basename(file)}", words, ca)

    # `shoal config check` reports the problems that can be found in the files without connecting.
    bundle = scene.path("bundle.crt")
    with open(bundle, "w", encoding="ascii") as f:
        f.write(root.text() + edwards.text())
    for file, status, kind in ((edwards.file, 78, "errors"), (bundle, 0, "warnings")):
        done = subprocess.run([SHOAL, "config", "check", "-o", "json", "--etcd-endpoints", cluster.endpoints[0],
                               "--etcd-ca-file", file], capture_output=True, text=True, check=False)
        check(done.returncode == status and "has an Ed25519 key" in str(json.loads(done.stdout)[kind]), f"{done}")


@test(seconds=60)
def test_a_server_with_tls_1_3_alone_is_reached_or_the_build_says_what_it_lacks(scene):
    certificates = etcd.Certificates(scene)
    if etcd.version() >= (3, 5):
        cluster = etcd.Cluster(scene, tls=certificates, options=["--tls-min-version", "TLS1.3"])
        shoal = lone_sidecar(scene, "to-etcd", cluster.endpoints, ca_file=certificates.ca_file)
        shoal.log.wait_for(UP if has_tls13() else f"{DOWN}.*lacks TLS 1.3", 20)
    # Unlike etcd, a proxy in front of it may request another elliptic curve and later send a TLS KeyUpdate. The OpenSSL
    # server does both.
    server, port, keyboard = openssl_server(scene, certificates.server, "-tls1_3", "-groups", "P-384")
    shoal = lone_sidecar(scene, "to-openssl", [f"https://127.0.0.1:{port}"], ca_file=certificates.ca_file)
    if not has_tls13():
        check("TLS 1.3 needs a build with Mbed TLS 3.6" in built_in_tls(), built_in_tls())
        shoal.log.wait_for(f"{DOWN}.*lacks TLS 1.3; take a release", 20)
        return

    # The command "K" makes OpenSSL send a KeyUpdate. It is repeated because shoal drops an unresponsive connection and
    # opens a new one.
    def is_told():
        if server.log.count(PREFACE) > 0:
            with open(keyboard, "w", encoding="ascii") as f:
                f.write("K\n")
        return shoal.log.count(f"{DOWN}.*KeyUpdate") > 0
    wait_until(is_told, 30, "the change of keys is named", every=0.3)
    wait_until(lambda: server.log.count(PREFACE) > 1, 20, "a new connection")


@test(seconds=60)
def test_a_server_with_tls_1_2_alone_and_an_rsa_key_is_reached(scene):
    """Guards against a bug in Mbed TLS 3.6.6, which offers RSA-PSS signatures to a TLS 1.2 server and then rejects them
    if the server uses them."""
    certificates = etcd.Certificates(scene)
    rsa = Certificate.existing(certificates.ca_file).issue("rsa", FOR_HERE, RSA)
    certificates.server = rsa.file, rsa.key
    cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True,
                           options=["--tls-max-version", "TLS1.2"] if etcd.version() >= (3, 5) else [])
    shoal = lone_sidecar(scene, "to-etcd", cluster.endpoints, ca_file=certificates.ca_file, cert_file=rsa.file,
                         key_file=rsa.key)
    check(UP in shoal.log.wait_for(f"{UP}|{DOWN}", 20), f"not at the first try:\n{shoal.log.tail()}")
    # A proxy in front of etcd may choose the signature algorithm by its own preference instead of the client's.
    server, port, _ = openssl_server(scene, certificates.server, "-tls1_2", "-serverpref")
    lone_sidecar(scene, "to-openssl", [f"https://127.0.0.1:{port}"], ca_file=certificates.ca_file)
    server.log.wait_for(PREFACE, 20)
