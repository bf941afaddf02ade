"""Tests that shoal accepts settings, keys and variables with a byte order mark, CRLF line endings or extra quotes, and
that it names the file and the cause if the text is in any other form."""
import os
import pathlib
import re
import signal

from rig import POOL, Log, Say, check, http_get, test, wait_until
from rig.cli.commands import said

KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s="


def saved_as(path, change):
    """Rewrites the file at `path`. `change` takes the file's text and returns the new bytes."""
    with open(path, encoding="utf-8") as f:
        text = f.read()
    with open(path, "wb") as f:
        f.write(change(text))


def as_windows(text):
    return text.replace("\n", "\r\n").encode("utf-8-sig")


@test(seconds=60)
def test_files_and_variables_as_people_save_them_make_one_cluster_that_serves(scene):
    haproxy = scene.haproxy()
    # Each member gets the key in another form. The sidecar's is a line in a file from Windows.
    # The first task's ends in CRLF, and the second task's has the quotes that `docker --env-file` keeps.
    with open(scene.path("keyring.json"), "wb") as f:
        f.write(as_windows(f"{KEY}\n"))
    proxy = scene.sidecar(haproxy, start=False, more={
        "gossip": {"keyring_file": scene.path("keyring.json"), "profile": "LOCAL"},
        "haproxy": {"socket": f"stats socket {haproxy.socket} mode 660 level admin", "reconcile_interval": "1 Second"}})
    saved_as(proxy.config, as_windows)
    proxy.start()
    first = scene.task(proxy, "windows", start=False, more={"gossip": {"key": f"{KEY}\r\n"}})
    second = scene.task(proxy, "docker", start=False, more={"task": {"backend": None}, "log": {"level": None}},
                        env={**os.environ, "SHOAL_GOSSIP_KEY": f'"{KEY}"', "SHOAL_TASK_BACKEND": f"{POOL} # the pool\r",
                             "SHOAL_LOG_LEVEL": "'DEBUG'", "SHOAL_TASK_WEIGHT": "50 "})
    for task in (first, second):
        task.start()
        task.log.wait_for(Say.ACCEPTED, 15)
        haproxy.wait_in_rotation(task.name)
    check(haproxy.server_of("docker").weight == 50, haproxy.servers())
    check(http_get(haproxy.http_port)[0] == 200, "no page")


@test(seconds=60)
def test_a_snapshot_and_a_last_pool_that_were_saved_anew_lose_nothing(scene):
    haproxy = scene.haproxy()
    more = {"gossip": {"snapshot_dir": scene.path("snapshots")}, "haproxy": {"state_file": scene.path("pool.json")}}
    proxy = scene.sidecar(haproxy, more=more)
    scene.task(proxy, "kept")
    haproxy.wait_in_rotation("kept")
    files = [scene.path("snapshots/sidecar.snapshot"), scene.path("pool.json")]
    wait_until(lambda: all("kept" in Log(path).text() for path in files), 20, "both files")
    proxy.kill()
    for path in files:
        saved_as(path, as_windows)
    mark = proxy.log.mark()
    proxy.start()
    proxy.log.wait_for('"event":"the last pool is wanted.*"servers":1', 10, mark)
    proxy.log.wait_for('"event":"snapshot".*"known":[12]', 10, mark)
    check(not proxy.log.find("makes? no sense", mark), proxy.log.tail())
    haproxy.wait_in_rotation("kept")
    # The sidecar rewrites the snapshot in serf's form, so that serf can read it too.
    snapshot, pool = map(pathlib.Path, files)
    wait_until(lambda: b"\r" not in snapshot.read_bytes(), 15, "the snapshot written anew")

    # In UTF-16 neither file is read, but both are named and kept.
    proxy.kill()
    for path in files:
        saved_as(path, lambda text: text.encode("utf-16"))
    before = snapshot.read_bytes(), pool.read_bytes()
    mark = proxy.log.mark()
    proxy.start()
    for path in files:
        proxy.log.wait_for(f"{path} is not UTF-8", 10, mark)
    proxy.signal(signal.SIGQUIT)  # After SIGTERM, it would serve on for as long as HAProxy runs.
    proxy.wait(20)
    check((snapshot.read_bytes(), pathlib.Path(f"{pool}.damaged").read_bytes()) == before, "a file is lost")


@test()
def test_a_file_in_utf_16_is_refused_with_its_name_and_the_cause(scene):
    file, settings = pathlib.Path(scene.path("saved")), pathlib.Path(scene.path("shoal.toml"))
    for role, key in (("sidecar", None), ("sidecar", "gossip.keyring_file"), ("sidecar", "trust.secret_file"),
                      ("task", "trust.token_file")):
        settings.write_text(f'{key} = "{file}"\n', "utf-8")
        for encoding in ("utf-16", "utf-16-be"):
            file.write_bytes(f"{KEY}\r\n".encode(encoding))
            code, out, errors = said("config", "check", role, "-c", str(settings if key else file))
            check(code == 78 and re.search(f"{file}.*is not UTF-8", out + errors), f"{key}: {code} {out} {errors}")
