"""Tests upgrading `shoal proxy` from an earlier release to the current build, while it runs and after it stopped."""
import signal

import offer
from rig import SHOAL, accepts_tcp, check, test, wait_until
from rig.cli import doctor
from rig.clients import HeldRequest
from rig.offer_proxy import APP, SECURE, FullProxy
from rig.proxy.client import RoutedLoad, Websocket
from rig.proxy.proxy import serving_task
from rig.proxy.restarts import idle_http1, replace
from rig.released import program_of, start


def check_serves_all(full):
    client = full.proxy.client
    client.expect({APP: "web", "fixed.example.com": "web", "x.example.org": "web", "other.test": "rest", SECURE: 308})
    full.secure.expect({SECURE: "web"})
    check(client.seen_by_worker(f"{APP}/api/users")[0] == "/users", "the prefix is no longer stripped")
    check(client.get(APP).headers["x-lines"] == "kept", "the user's lines are lost")


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_a_running_proxy_is_upgraded_without_a_failed_request_or_a_closed_websocket(scene, commit):
    full = FullProxy(scene, program_of(commit))
    proxy = full.proxy
    held, idle = HeldRequest(scene, proxy.http_port, "POST"), idle_http1(proxy.client, APP)
    websockets = [Websocket(proxy.client, APP), Websocket(full.secure, SECURE)]
    loads = [RoutedLoad([proxy.client], {APP: "web", f"{APP}/api": "api"}), RoutedLoad([full.secure], {SECURE: "web"})]
    replace(proxy)
    check_serves_all(full)
    proxy.wait_serving(*full.tasks)
    serving_task(scene, proxy, "late", "late.example.com")
    # This keep-alive connection still belongs to the HAProxy process from before the upgrade, which must forward the
    # request to the new process.
    check(proxy.client.get("late.example.com", connection=idle).worker == "late", "a kept connection has old routes")
    check(held.release() == 200, "the long request has failed")
    for websocket in websockets:
        websocket.check_echoes()
        websocket.close()
    scene.say(f"{sum(load.finish() for load in loads)} requests, none failed")
    # The route /gone has no task on purpose, so its service is down.
    errors = [one for one in doctor.of(proxy) if one["severity"] == "error" and one.get("backend") != f"{APP}:gone"]
    check(not errors, f"doctor finds {errors}")
    check(proxy.stop(40) == 0 and not accepts_tcp(f"127.0.0.1:{proxy.http_port}"), "HAProxy has outlived the proxy")


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_a_released_proxy_dir_opens_whole_and_the_release_opens_it_again(scene, commit):
    full = FullProxy(scene, program_of(commit))
    proxy = full.proxy
    owners = proxy.owners()
    check(proxy.stop() == 0, "the released proxy did not stop with 0")
    # Freeze the tasks, and break the certificate and the custom HAProxy lines (proxy.lines). The proxy can then get its
    # routes, servers, certificate and custom lines only from the copies saved in proxy.dir.
    for task in full.tasks:
        task.signal(signal.SIGSTOP)
    full.certificate.write_text("damaged", encoding="ascii")
    proxy.change({"proxy.lines": {"backend": "no-such-keyword 1"}})
    for program in (SHOAL, program_of(commit)):
        mark = proxy.log.mark()
        start(proxy, program)
        check_serves_all(full)
        wait_until(lambda: proxy.owners() == owners, 20, f"the routes {owners}")
        check(not proxy.log.find("makes? no sense|stored routes are damaged", mark), proxy.log.tail())
        check(proxy.stop() == 0, "the proxy did not stop with 0")
