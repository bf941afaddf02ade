"""Tests packaging/static-site, the worker that serves files with nginx."""
import http.client
import os
import pathlib
import subprocess

from rig import ROOT, check, test
from rig.cli.commands import run
from rig.probation import Site

SCRIPT = os.path.join(ROOT, "packaging", "static-site")
FILES = {"new/index.html": "home", "new/docs/index.html": "docs", "new/app.mjs": "new", "new/.env": "secret",
         "new/.git/config": "secret", "new/docs/.htpasswd": "secret", "new/.well-known/security.txt": "contact",
         "new/bare/file.txt": "file", "old/app.mjs": "old", "old/former.wasm": "former", "outside.txt": "secret"}
HIDDEN = ("/.env", "/%2eenv", "/.git/config", "/docs/.htpasswd", "/.well-known/../.env", "/../outside.txt")


def files_in(scene):
    folder = pathlib.Path(scene.path("the site"))
    for name, text in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    return folder


def get(site, path):
    connection = http.client.HTTPConnection("127.0.0.1", site.proxy.http_port, timeout=10)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers
    finally:
        connection.close()


def serve(scene, site, *flags):
    folder = files_in(scene)
    task = site.task("a", {"worker": {"command": [scene.public_copy(SCRIPT), *flags, f"{folder}/new", f"{folder}/old"],
                                      "socket": "auto", "probation": "1s"}})
    task.env["TMPDIR"] = scene.path("tmp")
    os.makedirs(task.env["TMPDIR"], exist_ok=True)
    os.chmod(task.env["TMPDIR"], 0o1777)
    if os.getuid() == 0:  # As root, nginx needs capabilities to become another user.
        task.run_as()
    return site.proxy.wait_serving(task.start())


@test(seconds=90)
def test_a_static_site_serves_its_files_but_no_dot_file_with_and_without_a_fallback(scene):
    site = Site(scene, "")
    for flags in ((), ("--fallback", "/index.html")):
        task = serve(scene, site, *flags)
        for path, text in (("/", "home"), ("/docs/", "docs"), ("/app.mjs", "new"), ("/former.wasm", "former"),
                           ("/.well-known/security.txt", "contact")):
            check(get(site, path)[:2] == (200, text), f"{path} gets {get(site, path)[:2]}")
        check(get(site, "/app.mjs")[2]["content-type"] == "text/javascript", "a browser would refuse the module")
        check(get(site, "/docs?a=1")[2]["location"] == "./docs/?a=1", "a directory without a slash")
        for path in HIDDEN:
            check(get(site, path)[0] in (400, 404), f"{path} gets {get(site, path)[:2]}")
        for path in ("/users/7", "/bare/"):
            status, text, _ = get(site, path)
            check((status, text) == (200, "home") if flags else status == 404, f"{path} gets {status}: {text}")
        with site.traffic():
            run(site.proxy, "renew a", says=["renewed"])
        check(task.stop() == 0, "the task's exit code")


@test(seconds=20)
def test_a_static_site_says_what_is_wrong_with_its_arguments(scene):
    folder = files_in(scene)
    for words, said in (([], "write static-site"), (["--spa", folder], "write static-site"),
                        ([folder / "none"], "none is no directory"), (['/srv/"$a'], "use a path without"),
                        (["--fallback", "/app.html", folder], "no directory has the fallback /app.html")):
        done = subprocess.run([SCRIPT, *words], env={"PATH": "/usr/bin:/bin", "PORT": "1"}, capture_output=True,
                              text=True, timeout=10, check=False)
        check(done.returncode == 78 and said in done.stderr, f"{words}: {done.returncode} {done.stderr}")
