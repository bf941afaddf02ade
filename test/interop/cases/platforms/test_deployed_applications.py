"""Tests updating real applications to a new version, under systemd with the shipped units and with Compose."""
import pathlib

from rig import check, own_network, test
from rig.applications.sites import ComposeSite, SystemdSite
from rig.applications.sources import AIOHTTP, BROKEN, EXPRESS, MISSING, PUMA, TOMCAT
from rig.applications.users import HOST, Users
from rig.platforms.engine import Engine, base_images
from rig.platforms.machine import Machine

TOOLS = ["compose"]
long_test = test(seconds=900, home="long-deploys")


def reload_and_deploy(site, users):
    users.expect_refusal("reload", site.renew, BROKEN)
    check(MISSING in site.machine.says("journalctl -u shoal-task@app-v1"), "the journal does not say why")
    users.expect_refusal("renew", lambda version: site.renew(version, f"shoal renew --backend {HOST}"), BROKEN, MISSING)
    users.expect_change("reload", site.renew, "v2")
    users.expect_refusal("deploy", site.deploy, BROKEN)
    site.disable(BROKEN)
    users.expect_change("deploy", site.deploy, "v3")
    site.disable("v1")
    users.finish()


def under_systemd(scene, application, steps=reload_and_deploy):
    own_network()
    machine = Machine(f"{base_images('server')}/server", scene.path("machine"), has_own_network=False)
    try:
        site = SystemdSite(scene, machine, application)
        steps(site, Users(scene, site.port))
    finally:
        journal = machine.run("journalctl -o cat -u 'shoal-task@*'", fails=None).stdout
        pathlib.Path(scene.path("journal.log")).write_text(journal, encoding="utf-8")
        machine.end()


@long_test
def test_real_express_is_reloaded_and_deployed_under_systemd(scene):
    under_systemd(scene, EXPRESS)


@long_test
def test_real_aiohttp_is_reloaded_and_deployed_under_systemd(scene):
    under_systemd(scene, AIOHTTP)


@long_test
def test_real_puma_is_reloaded_and_deployed_under_systemd(scene):
    under_systemd(scene, PUMA)


@long_test
def test_real_tomcat_is_reloaded_and_deployed_under_systemd(scene):
    under_systemd(scene, TOMCAT)


@long_test
def test_real_express_with_a_fixed_port_is_reloaded_and_restarted_under_systemd(scene):
    def steps(site, users):
        users.expect_change("reload", site.renew, "v2")
        users.expect_change("restart", lambda version: site.renew(version, "systemctl restart shoal-task@app-v1"), "v3")
        users.finish()
    under_systemd(scene, EXPRESS.on_port(3000), steps)


@long_test
def test_real_express_is_deployed_with_compose_from_its_first_version_on(scene):
    with Engine(scene, "debian") as engine:
        site = ComposeSite(scene, engine, EXPRESS.on_port(3000))
        check(site.deploy("v1").wait(180) == 0, "the first version was not deployed")
        users = Users(scene, site.port)
        users.expect_refusal("deploy", site.deploy, BROKEN, saying="exited with status 1")
        engine.run("docker", "compose", "-p", f"app-{BROKEN}", "down")
        users.expect_change("deploy", site.deploy, "v2")
        site.wait_stopped("v1")
        users.finish()
