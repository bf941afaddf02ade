"""Tests that shoal accepts settings, keys and variables in the forms that Windows, Docker and secret stores produce,
such as UTF-16, CRLF line endings and extra quotes."""
import os

from rig import POOL, Log, Say, check, http_get, test, wait_until

KEY = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s="


def saved_as(path, change):
    """Rewrites the file at `path`. `change` takes the file's text and returns the new bytes."""
    with open(path, encoding="utf-8") as f:
        text = f.read()
    with open(path, "wb") as f:
        f.write(change(text))


def with_curly_quotes(text):
    parts = text.split('"')
    return "".join(part + ("", "\u201c", "\u201d")[0 if i == len(parts) - 1 else 1 + i % 2]
                   for i, part in enumerate(parts)).encode()


@test(seconds=60)
def test_files_and_variables_as_people_save_them_make_one_cluster_that_serves(scene):
    haproxy = scene.haproxy()
    # Each member gets the key in another form. The sidecar's is UTF-16, as PowerShell writes for `shoal keygen >FILE`.
    # The first task's ends in CRLF, and the second task's has the quotes that `docker --env-file` keeps.
    with open(scene.path("keyring.json"), "wb") as f:
        f.write(f"{KEY}\r\n".encode("utf-16"))
    proxy = scene.sidecar(haproxy, start=False, more={
        "gossip": {"keyring_file": scene.path("keyring.json"), "profile": "LOCAL"},
        "haproxy": {"socket": f"stats socket {haproxy.socket} mode 660 level admin", "reconcile_interval": "1 Second"}})
    saved_as(proxy.config, lambda text: text.replace("\n", "\r\n").encode("utf-16"))
    proxy.start()
    first = scene.task(proxy, "curly", start=False, more={"gossip": {"key": f"{KEY}\r\n"}})
    saved_as(first.config, with_curly_quotes)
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
        saved_as(path, lambda text: text.replace("\n", "\r\n").encode("utf-16"))
    mark = proxy.log.mark()
    proxy.start()
    proxy.log.wait_for('"event":"the last pool is wanted.*"servers":1', 10, mark)
    proxy.log.wait_for('"event":"snapshot".*"known":[12]', 10, mark)
    check(not proxy.log.find("makes? no sense", mark), proxy.log.tail())
    haproxy.wait_in_rotation("kept")
    # The sidecar rewrites the snapshot as UTF-8, so that serf can read it too.
    wait_until(lambda: "alive: kept " in Log(files[0]).text(), 15, "the snapshot written anew")
