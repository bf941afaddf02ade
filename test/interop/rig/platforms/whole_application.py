"""Follows docs/more-workers.md and docs/backup.md with the site of django_guide.py, under load.
test/package/deb calls it."""
import json
import os
import subprocess

from rig import check, documents, wait_until
from rig.platforms import bystander
from rig.platforms.bystander import main_pid
from rig.platforms.django_guide import HOST, cut_the_power
from rig.platforms.guides import run_step

UNITS = ("web", "web-2", "jobs")
IN_SHELL = "PATH=/usr/local/bin:$PATH\n"


def worker_of(machine, name):
    return f"/proc/$(pgrep -n -P {main_pid(machine, f'shoal-task@{name}')})"


def check_units(machine, release):
    """Checks that the three workers have one release, user, secret and directory, and that both copies serve."""
    def facts_of(name):
        worker = worker_of(machine, name)
        return machine.run(f"readlink {worker}/cwd && grep ^Uid {worker}/status && "
                           f"grep -zE '^(SECRET_KEY|STATE_DIRECTORY)=' {worker}/environ | sort -z", fails=None).stdout

    def are_alike():
        facts = {facts_of(name) for name in UNITS}
        return len(facts) == 1 and facts.pop().startswith(f"/srv/web/releases/{release}\n")
    wait_until(are_alike, 40, f"three workers of the release {release} with one user, secret and directory")
    machine.run(f"shoal wait --backend {HOST} --serving 2")


def add_workers(site):
    machine = site.machine
    for block, expected in documents.steps_of("docs/more-workers.md"):
        run_step(machine, IN_SHELL + block.text, expected)
    site.serving, site.version = "with-jobs", machine.says("cut -d '\"' -f 2 ~/mysite/notes/version.py")
    site.load.check("at docs/more-workers.md")
    check_units(machine, site.serving)
    site.check()
    site.load.check_notes()
    check(machine.says("shoal renew jobs").endswith(": renewed"), "`shoal renew` does not take the unit's name")


def break_only_the_job_worker(site):
    site.build("no-jobs")
    site.machine.run("sed -i '1i import no_such_queue' /srv/web/releases/no-jobs/jobs.py")
    # This takes five reloads, each with a probation.
    said = site.machine.run("/usr/local/bin/web-release no-jobs", fails=True, seconds=240).stdout
    check("no_such_queue" in said, f"the release has failed without saying why:\n{said}")
    site.load.check("while the copies went back")
    check_units(site.machine, site.serving)
    site.check()


def migrate_at_a_boot(site):
    """Both copies start together on a release whose migration fails if it runs twice."""
    machine = site.machine
    site.add_migration("CREATE TABLE made_once (text TEXT)", seconds=5)
    site.build("at-boot")
    site.load.check("before the link moves")
    machine.run("ln -sfn releases/at-boot /srv/web/current")
    site.serving = site.version = "at-boot"
    since = machine.says("date +%s")
    cut_the_power(site)
    check_units(machine, site.serving)
    journal = machine.says(f"journalctl --since @{since} -u shoal-task@web -u shoal-task@web-2")
    check("worker.before waits" in journal and "worker.before failed" not in journal, f"the migrations: {journal}")


def copy_files(old, new, paths):
    archive = os.path.join(old.folder, "files.tar")
    with open(archive, "wb") as f:
        subprocess.run(old.shell(f"tar -C / -c {paths}"), stdout=f, check=True, timeout=120)
    new.give(archive, "tar -C / -x")


def certificate_at(machine):
    return machine.says(f"openssl s_client -connect {HOST}:443 </dev/null | openssl x509")


def move_and_remove(site, new):
    old = site.machine
    backup, last_backup, restore, *removal = documents.steps_of("docs/backup.md")
    run_step(old, IN_SHELL + backup[0].text, backup[1])
    site.load.check("during the backup")
    certificate, secret = certificate_at(old), site.page()["secret"]
    run_step(old, IN_SHELL + last_backup[0].text, last_backup[1])
    new.run("systemctl stop nginx")
    for page in ("docs/proxy.md", "docs/django.md"):
        run_step(new, documents.steps_of(page)[0][0].text, None)
    # The new server trusts the test's authority, which does not run there, and so cannot issue a certificate.
    copy_files(old, new, "root/server.tar.gz etc/hosts etc/test etc/ssl/certs/ca-certificates.crt")
    run_step(new, restore[0].text, restore[1])
    site.machine = site.load.machine = new
    site.wait_for(HOST)
    check_units(new, site.serving)
    check((certificate_at(new), site.page()["secret"]) == (certificate, secret), "the certificate or the secret is new")
    site.load.check_notes()
    check(site.get("/static/notes.css") == f"/* {site.version} */", "the static files")
    new.run(f"curl -fsS -d moved https://{HOST}/notes/")
    yield "moves the site to a new server with its certificate and every note, as docs/backup.md says"

    # A proxy removes no route in its first minute.
    wait_until(lambda: int(new.says(f"ps -o etimes= -p {main_pid(new, 'shoal-proxy')}")) > 62, 90, "a minute")
    for block, expected in removal:
        run_step(new, block.text, expected)
    routes = [row["route"] for row in json.loads(new.says("shoal routes -o json"))["routes"]]
    check(not any(route.startswith(HOST) for route in routes), f"routes are left: {routes}")
    line = certificate.splitlines()[1]
    wait_until(lambda: not new.run(f"grep -rlF -- '{line}' /var/lib/private", fails=None).stdout, 90, "no certificate")
    left = new.says("find /etc/shoal /var/lib /var/cache -name 'db.sqlite3*' -o -name web.env")
    check(not left, f"files are left: {left}")
    site.wait_for(bystander.HOST)
    yield "removes a site with its routes, certificate and data, and keeps the other site"


def run_application(site, boot):
    """Yields a description of each step that passes. `boot` returns a context with a fresh machine."""
    site.task = main_pid(site.machine, "shoal-task@web")
    site.load.new_faults()
    add_workers(site)
    yield "runs two copies and a job worker as docs/more-workers.md says"
    break_only_the_job_worker(site)
    yield "takes both copies back when only the job worker fails with a release"
    migrate_at_a_boot(site)
    yield "runs a migration once when both copies start at a boot"
    with boot() as new:
        yield from move_and_remove(site, new)
