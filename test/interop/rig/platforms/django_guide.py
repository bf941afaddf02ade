"""Follows docs/django.md under load, and then runs its site through ten releases and a power cut.
test/package/deb calls it."""
import collections
import json
import os
import re
import subprocess
import time

from rig import check, documents, wait_until
from rig.platforms import bystander
from rig.platforms.bystander import Bystander, main_pid
from rig.platforms.guides import run_step

HOST, SECOND_HOST, PASSWORD = "app.example.com", "www.example.com", "a-long-password-7"
DATABASE = "/var/lib/shoal-tasks/web/db.sqlite3"

# The test adds this application to the guide's project, so that there are writes, migrations and a style sheet.
NOTES = {
    "__init__.py": "",
    "version.py": 'VERSION = "0"\n',
    "static/notes.css": "/* 0 */\n",
    "migrations/__init__.py": "",
    "views.py": """import os
from django.conf import settings
from django.db import connection
from django.http import HttpResponse, JsonResponse
from django.templatetags.static import static
from django.views.decorators.csrf import csrf_exempt

@csrf_exempt
def notes(request):
    from notes.version import VERSION  # A worker that followed the link would import another release here.
    if VERSION.endswith("500"):
        raise RuntimeError("this version fails")
    if request.method == "POST":
        connection.cursor().execute("INSERT INTO note (text) VALUES (%s)", [request.body.decode()])
        return HttpResponse(request.body)
    return JsonResponse({"version": VERSION, "style": static("notes.css"), "secret": settings.SECRET_KEY,
                         "flavour": os.environ.get("FLAVOUR")})
""",
}
MIGRATION = """import time
from django.db import migrations

class Migration(migrations.Migration):
    atomic = False
    dependencies = {after}
    operations = [migrations.RunPython(lambda *_: time.sleep({seconds})), migrations.RunSQL("{sql}")]
"""
# This program types the password when `createsuperuser` asks for it on a terminal.
TYPIST = f"""import os, pty, sys
def read(terminal):
    text = os.read(terminal, 1024)
    if text.rstrip().endswith((b"Password:", b"(again):")):
        os.write(terminal, b"{PASSWORD}\\n")
    return text
sys.exit(pty.spawn(["bash", "-ec", sys.argv[1]], read) != 0)
"""

Request = collections.namedtuple("Request", "kind began fault detail")


class Load:
    """Runs django_load.py in the guest. The requests are recorded outside it, so that the record outlasts the guest."""

    def __init__(self, machine):
        self.machine, self.path, self.checked = machine, os.path.join(machine.folder, "requests"), 0
        self.process = None
        self.start()

    def start(self):
        self.machine.give(os.path.join(os.path.dirname(__file__), "django_load.py"), "cat >/run/load.py")
        with open(self.path, "ab") as record:
            self.process = subprocess.Popen(self.machine.shell(f"exec python3 /run/load.py {HOST} {bystander.HOST}"),
                                            stdin=subprocess.DEVNULL, stdout=record)

    def requests(self):
        with open(self.path, encoding="utf-8") as f:
            return [Request(*json.loads(line)) for line in f if line.endswith("\n")]

    def new_faults(self):
        """Waits until requests of each kind have succeeded again, and returns the failures since the last call."""
        now = time.monotonic()
        wait_until(lambda: len({r.kind for r in self.requests() if r.began > now and not r.fault}) == 3, 40,
                   "requests of each kind to succeed", every=0.2)
        requests = self.requests()
        new, self.checked = requests[self.checked:], len(requests)
        return [request for request in new if request.fault]

    def check(self, when):
        faults = self.new_faults()
        check(not faults, f"{len(faults)} requests have failed {when}: {faults[:5]}")

    def check_notes(self):
        """Checks that the database has each note whose POST was answered, and no note twice."""
        answered = {r.detail for r in self.requests() if r.kind == "post_note" and not r.fault}
        stored = self.machine.says(f"sqlite3 -cmd '.timeout 20000' {DATABASE} 'SELECT text FROM note'").split()
        check(len(stored) == len(set(stored)), "a POST was carried out twice")
        check(answered <= set(stored), f"{len(answered - set(stored))} of {len(answered)} notes are lost")


class Site:
    """The guide's project in ~/mysite, and the service that runs its releases."""

    def __init__(self, machine):
        self.machine, self.migrations = machine, 0
        self.load = self.second = self.task = None
        self.serving, self.version = "1", "0"

    def write(self, path, text):
        self.machine.write(f"~/mysite/{path}", text)

    def append(self, path, line):
        self.machine.run(f"cat >>~/mysite/{path}", text=f"{line}\n")

    def add_notes(self):
        for path, text in NOTES.items():
            self.write(f"notes/{path}", text)
        self.add_migration("CREATE TABLE note (text TEXT)")
        self.append("mysite/settings.py", 'INSTALLED_APPS += ["notes"]')
        self.append("mysite/urls.py", 'from notes.views import notes\nurlpatterns += [path("notes/", notes)]')

    def add_migration(self, sql, seconds=0):
        after = [("notes", f"m{self.migrations}")] if self.migrations else []
        self.migrations += 1
        self.write(f"notes/migrations/m{self.migrations}.py", MIGRATION.format(after=after, seconds=seconds, sql=sql))

    def get(self, path, host=HOST):
        return self.machine.says(f"curl -fsS -m 20 https://{host}{path}")

    def page(self, host=HOST):
        return json.loads(self.get("/notes/", host))

    def wait_for(self, host):
        self.machine.run(f"curl -fsS --retry 60 --retry-delay 1 --retry-all-errors https://{host}/")

    def begin_load(self):
        self.second = Bystander(self.machine, bystander.ROUTED)
        self.wait_for(bystander.HOST)
        self.task = main_pid(self.machine, "shoal-task@web")
        self.load = Load(self.machine)

    def build(self, name):
        self.write("notes/version.py", f'VERSION = "{name}"\n')
        self.write("notes/static/notes.css", f"/* {name} */\n")
        self.machine.run(f"/usr/local/bin/web-build ~/mysite {name}")

    def release(self, name):
        self.machine.run(f"/usr/local/bin/web-release {name}")
        self.serving = self.version = name
        self.load.check(f"during the release {name}")
        self.check()

    def ship(self, name):
        self.build(name)
        self.release(name)

    def reject(self, name, reason):
        """Releases a broken version, checks that the command gives the reason, and returns the failed requests."""
        said = self.machine.run(f"/usr/local/bin/web-release {name}", fails=True).stdout
        check(reason in said, f"the release {name} has failed without saying {reason!r}:\n{said}")
        faults = self.load.new_faults()
        self.check()
        return faults

    def check(self):
        """Checks that the link, the pages and the static files are of the right release, and that all is well."""
        check(self.machine.says("readlink /srv/web/current") == f"releases/{self.serving}", "the link is wrong")
        check(self.page()["version"] == self.version, f"{self.page()} serves in place of {self.version}")
        check(self.get("/static/notes.css") == f"/* {self.version} */", "a file without a hash is of another release")
        check(main_pid(self.machine, "shoal-task@web") == self.task, "the task was restarted")
        self.second.check()
        doctor = self.machine.run("shoal doctor", fails=None)
        check(doctor.returncode == 0, f"`shoal doctor` objects:\n{doctor.stdout}{doctor.stderr}")

    def log_in(self):
        curl = f"curl -fsS -b /run/cookies -c /run/cookies -e https://{HOST}/ https://{HOST}/admin/login/"
        token = re.search(r'csrfmiddlewaretoken" value="(\w+)', self.machine.says(curl))[1]
        form = f"csrfmiddlewaretoken={token}&username=admin&password={PASSWORD}&next=/admin/"
        page = self.machine.says(f"{curl} -L -d '{form}'")
        check("Site administration" in page, f"the superuser cannot log in: {page}")
        self.get(re.search(r'href="(/static/[^"]+\.css)"', page)[1])


def follow(site):
    machine = site.machine
    # The tree already has nginx, which a reader installs only after the proxy has taken port 80.
    machine.run("systemctl stop nginx")
    for block, expected in documents.steps_of("docs/proxy.md")[:2]:
        run_step(machine, block.text, expected)
    for block, expected in documents.steps_of("docs/django.md"):
        commands = "PATH=/usr/local/bin:$PATH; [ ! -d mysite ] || cd mysite\n"
        if "createsuperuser" in block.text:
            machine.write("/run/typist.py", TYPIST)
            run_step(machine, f"{commands}python3 /run/typist.py '{block.text}' </dev/null", expected)
            site.log_in()
        else:
            run_step(machine, commands + block.text, expected)
        if "STATIC_ROOT" in block.text:
            site.add_notes()
        if site.load:
            site.load.check(f"at docs/django.md:{block.line}")
        elif "systemctl enable shoal-task@web" in block.text:
            site.begin_load()
    site.check()
    check(int(machine.says("sqlite3 ~/web.sqlite3 'SELECT count(*) FROM note'")) > 0, "the backup has no notes")
    machine.run(f"runuser -u nobody -- cat {DATABASE}", fails=True)


def release_ten_versions(site):
    machine = site.machine
    site.add_migration("ALTER TABLE note ADD COLUMN author TEXT", seconds=3)
    site.ship("3")
    machine.run(f"sqlite3 -cmd '.timeout 20000' {DATABASE} 'SELECT count(author) FROM note'")
    yield "a slow migration"

    site.build("4")
    machine.run("echo 'import no_such_module' >>/srv/web/releases/4/mysite/wsgi.py")
    faults = site.reject("4", "no_such_module")
    check(not faults, f"a version that does not start has failed requests: {faults[:5]}")
    yield "a version that does not start"

    machine.write("/etc/shoal/web.env", "SECRET_KEY=another-secret\nexport TOKEN=x\n", "600")
    machine.run("systemctl reload shoal-task@web", fails=True)
    for command in ("journalctl -u shoal-task@web -n 10", "shoal doctor"):
        check("/etc/shoal/web.env:2" in machine.run(command, fails=None).stdout, f"`{command}` misses the ignored line")
    machine.write("/etc/shoal/web.env", "SECRET_KEY=another-secret\n", "600")
    site.ship("5")
    check(site.page()["secret"] == "another-secret", "the new worker has the old secret")
    yield "a changed secret"

    site.add_migration("ALTER TABLE no_such_table ADD COLUMN x TEXT")
    site.build("6")
    faults = site.reject("6", "no_such_table")
    check(not faults, f"a failed migration has failed requests: {faults[:5]}")
    yield "a migration that fails"

    site.migrations -= 1
    site.add_migration("ALTER TABLE note ADD COLUMN title TEXT")
    site.ship("7")
    yield "the corrected migration"

    machine.run("""sed -i 's/"--workers", "2"/&, "--env", "FLAVOUR=new"/' /etc/shoal/web.toml""")
    site.ship("8")
    check(site.page()["flavour"] == "new", "the new worker has the old command")
    yield "a changed command"

    site.build("9-500")
    faults = site.reject("9-500", "this version fails")
    check(faults and all("status 500 for /notes/" in fault.fault for fault in faults), f"the failures are {faults}")
    seconds = max(fault.began for fault in faults) - min(fault.began for fault in faults)
    check(seconds < 10, f"the version that answers 500 has served for {seconds:.0f} s, the whole probation")
    yield f"a version that answers 500, which has failed {len(faults)} requests in {seconds:.1f} s"

    site.append("mysite/settings.py", f'ALLOWED_HOSTS += ["{SECOND_HOST}"]')
    machine.run(f"""sed -i '/^route/s/]/, "{SECOND_HOST}"]/' /etc/shoal/web.toml""")
    site.ship("10")
    site.wait_for(SECOND_HOST)
    check(site.page(SECOND_HOST)["version"] == "10", "the new route leads elsewhere")
    yield "a changed route"

    site.build("11")
    machine.run("timeout -s HUP 2 /usr/local/bin/web-release 11", fails=None)
    site.serving = site.version = "11"
    site.load.check("during a release that has lost its terminal")
    site.check()
    yield "a release that loses its terminal"

    style = site.page()["style"]
    site.release("10")
    check(site.get(style) == "/* 11 */", "an open page of the withdrawn version has lost its style sheet")
    yield "a rollback"


def cut_the_power(site):
    """Kills all processes of the guest at once, and boots it again. Unlike in a real cut, no unsynced write is lost."""
    machine = site.machine
    machine.run(f"systemctl enable {bystander.UNIT}")
    site.load.check("before the power cut")
    machine.end()
    site.load.process.wait(20)
    site.load.checked = len(site.load.requests())
    machine.boot()
    for host in (HOST, SECOND_HOST, bystander.HOST):
        site.wait_for(host)
    site.task, site.second.pid = main_pid(machine, "shoal-task@web"), main_pid(machine, bystander.UNIT)
    site.load.start()
    site.check()
    page = site.page()
    check((page["secret"], page["flavour"]) == ("another-secret", "new"), f"the settings after the boot: {page}")
    site.load.check("after the power cut")
    site.load.check_notes()


def leave_a_crash_loop(site):
    """Starts the service on a broken release, as a boot after an interrupted release would, and recovers from that.
    A release that the task has rejected does not start at all."""
    machine = site.machine
    machine.run("ln -sfn releases/4 /srv/web/current && systemctl restart shoal-task@web")
    site.wait_for(HOST)
    check(site.page()["version"] == site.version, "a rejected release has started")
    machine.run("cp -a /srv/web/releases/4 /srv/web/releases/untried")
    machine.run("ln -sfn releases/untried /srv/web/current && systemctl restart shoal-task@web", fails=True)
    wait_until(lambda: machine.says("systemctl show --property SubState --value shoal-task@web") == "start", 20,
               "the next attempt")
    machine.run(f"/usr/local/bin/web-release {site.serving}")
    site.wait_for(HOST)
    check(site.page()["version"] == site.version, "another version serves")


def run_site(site):
    """Yields a description of each step that passes. The machine needs a disk, and a stand-in for Let's Encrypt."""
    site.machine.run(f"echo 127.0.0.1 {SECOND_HOST} >>/etc/hosts")
    follow(site)
    yield "works as docs/django.md says"
    for what in release_ten_versions(site):
        yield f"keeps the Django site serving through {what}"
    cut_the_power(site)
    yield f"brings the Django site back after a power cut, and loses no POST of {len(site.load.requests())} requests"
    leave_a_crash_loop(site)
    yield "gets the Django site out of a crash loop with the guide's command"
