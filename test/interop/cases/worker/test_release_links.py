"""Tests what a renewal says about its directory, and about a symlink that points at a rejected release."""
import json
import subprocess

from rig import check, test
from rig.cli.commands import ask, end, run
from rig.probation import Site, reload
from rig.releases import Releases, crash

QUICK = {"worker": {"probation": "0s"}}


@test(seconds=120)
def test_a_link_to_a_rejected_release_is_reported_until_it_is_put_back(scene):
    web = Releases(Site(scene, "", QUICK))
    fix = f"ln -sfn releases/v1 {web.link}"
    rejected = f"{web.link} points at the rejected release {web.path('v2')}, which the task starts only for another"
    rejected += " renewal or reload"
    for plan, folder in (("plan", web.link), ("plan", web.link / "app"), (web.link / "plan", web.folder)):
        web.ship("v1")
        task = web.serve(plan, dir=str(folder), restart="always")

        def check_reports(words, task=task):
            for command in ("status", "doctor"):
                out = " ".join(ask(task, command)[1].split())
                check(words in out and fix in out if words else "renewal" not in out, f"{command} says: {out}")
        web.ship("v2", crash_after=0.5)
        end(reload(task), 1, [rejected, fix + "\n", "the renewal used the directory"])
        check_reports(rejected)
        web.ship("v3")
        check_reports(f"points at the untried release {web.path('v3')}")
        web.ship("v2")
        crash(task)
        web.site.expect("a v1")
        check_reports(rejected)
        subprocess.run(fix, shell=True, check=True)
        check_reports("")
        web.ship("v2", crash_after=0.5)
        report, = json.loads(run(task, "renew -o json", 1))["tasks"]
        check((report["moved_link"], report["link_fix"]) == (rejected, fix), report)
        web.ship("v3")
        run(task, "renew")
        check_reports("")
        task.stop()


@test(seconds=60)
def test_a_renewal_in_an_inherited_directory_names_it_and_warns_if_the_link_has_moved(scene):
    web = Releases(Site(scene, "", QUICK))
    task = web.task(dir=None)
    task.folder, task.env["PWD"] = str(web.link), str(web.link)
    web.site.proxy.wait_serving(task.start())
    report, = json.loads(run(task, "renew -o json"))["tasks"]
    check(report["directory"] == str(web.path("v1")) and "warning" not in report, report)
    web.ship("v2")
    run(web.site.proxy, "renew a", says=[f"runs in {web.path('v1')}\n", f"now leads to {web.path('v2')}",
                                         f"set worker.dir to {web.link}"])
