"""Tests `shoal renew` and `shoal deploy` with real Node, Python, Ruby and Java applications.

Each application is started with the README's command, and then updated under load with WebSockets open. No request may
fail, and a broken version must never serve."""
import signal

from rig import check, test
from rig.applications.sites import ShellSite
from rig.applications.sources import AIOHTTP, BROKEN, EXPRESS, FAILING, MISSING, PUMA, TOMCAT
from rig.applications.users import HOST, Users

long_test = test(seconds=400, home="long-deploys")


def start(scene, application, *flags):
    site = ShellSite(scene, application, *flags)
    return site, Users(scene, site.port)


def deploy(site, users, leave=False):
    users.expect_refusal("deploy", site.deploy, BROKEN, saying=MISSING)
    users.expect_change("deploy", site.deploy, "v3", leave)
    check(site.task.wait(40) == 0, "the old task did not exit with 0")
    users.finish()


def renew_and_deploy(scene, application, leave=False):
    site, users = start(scene, application)
    users.expect_refusal("renew", site.renew, BROKEN, saying=MISSING)
    users.expect_change("renew", site.renew, "v2", leave)
    deploy(site, users, leave)


def renew_and_deploy_on_a_fixed_port(scene, application):
    site, users = start(scene, application.on_port(3000))
    users.expect_change("renew", site.renew, "v2")
    users.expect_refusal("deploy", site.deploy, "same-port", saying="already in use")
    site.application = application.on_port(3001)
    deploy(site, users)


def refuse_a_failing_version(scene, application):
    site, users = start(scene, application, "--ready", "http:/", "--worker-ready-timeout", "20s")
    users.expect_refusal("renew", site.renew, FAILING, saying="500")
    users.expect_refusal("deploy", site.deploy, FAILING, saying="500")
    users.finish()


def restart_the_only_task(scene, application):
    site, users = start(scene, application)

    def restart(version):
        application.install(site.folder, version)
        site.task.signal(signal.SIGTERM)
        check(site.task.wait(40) == 0, "the task did not exit with 0")
        site.start_task()
        return site.shoal("wait", "--backend", HOST, "--serving", "1")
    users.expect_change("a restart", restart, "v2")
    users.finish()


@test(seconds=200, home="extra")
def test_real_npm_start_is_renewed_and_deployed_while_old_websockets_work(scene):
    renew_and_deploy(scene, EXPRESS, leave=True)


@long_test
def test_real_express_is_renewed_and_deployed_from_a_shell(scene):
    renew_and_deploy(scene, EXPRESS)


@long_test
def test_real_aiohttp_is_renewed_and_deployed_from_a_shell(scene):
    renew_and_deploy(scene, AIOHTTP)


@long_test
def test_real_puma_is_renewed_and_deployed_from_a_shell(scene):
    renew_and_deploy(scene, PUMA)


@long_test
def test_real_tomcat_is_renewed_and_deployed_from_a_shell(scene):
    renew_and_deploy(scene, TOMCAT)


@long_test
def test_real_express_is_renewed_and_deployed_on_a_fixed_port(scene):
    renew_and_deploy_on_a_fixed_port(scene, EXPRESS)


@long_test
def test_real_tomcat_is_renewed_and_deployed_on_a_fixed_port(scene):
    renew_and_deploy_on_a_fixed_port(scene, TOMCAT)


@long_test
def test_real_express_never_serves_a_version_that_fails_its_check(scene):
    refuse_a_failing_version(scene, EXPRESS)


@long_test
def test_real_aiohttp_never_serves_a_version_that_fails_its_check(scene):
    refuse_a_failing_version(scene, AIOHTTP)


@long_test
def test_real_express_loses_no_request_when_its_only_task_restarts(scene):
    restart_the_only_task(scene, EXPRESS)


@long_test
def test_real_aiohttp_loses_no_request_when_its_only_task_restarts(scene):
    restart_the_only_task(scene, AIOHTTP)


@long_test
def test_real_express_on_a_fixed_port_has_no_server_after_a_broken_renewal_until_the_next_one(scene):
    site, users = start(scene, EXPRESS.on_port(3000))
    users.finish()
    command = site.renew(BROKEN)
    check(command.wait(90) == 1 and MISSING in command.log.text(), f"renew says: {command.log.text()}")
    check(users.client.who(HOST) == "GET got 503", "something answers in place of the old worker")
    check(site.renew("v2").wait(90) == 0 and users.client.who(HOST) == "app-v2", "the mended version does not serve")
