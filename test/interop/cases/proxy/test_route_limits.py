"""Tests the proxy at its limits of 1,000 backends and 10,000 routes."""
import os
import pathlib

from rig import check, test, wait_until
from rig.cli.commands import said
from rig.proxy.proxy import Proxy, routed_task, serving_task


@test(seconds=180)
def test_a_proxy_holds_a_thousand_backends_and_ten_thousand_routes_and_passes_them_on(scene):
    first = Proxy(scene, "first", more={"log": {"level": "info"}}, start=False)
    os.makedirs(first.dir)
    stored = (f"#@ h{n}.example.com/api b{n % 999} 1767000000000 1767000000000\n" for n in range(9998))
    pathlib.Path(f"{first.dir}/routes.map").write_text("# shoal routes 1\n" + "".join(stored), encoding="ascii")
    first.start()
    last = serving_task(scene, first, "last", "last.example.com")
    first.wait_refused(routed_task(scene, first, "one-more", "more.example.com"), "exceeds the limit", "--remove")
    known = serving_task(scene, first, "known", "h7.example.com/api", "new.example.com", backend="b7")
    first.wait_refused(routed_task(scene, first, "route-more", "more.example.com", backend="b8"), "exceeds the limit")
    second = Proxy(scene, "second", join=[first], more={"log": {"level": "info"}})
    second.wait_serving(last, known, timeout=90)
    wait_until(lambda: len(second.owners()) == 10_000, 60, "all routes at the new proxy", every=0.5)
    for proxy in (first, second):
        proxy.client.expect({"last.example.com": "last", "new.example.com": "known", "h9997.example.com": 404,
                             "h9997.example.com/api": "known"})
    code, out, errors = said("routes", "--control-socket", second.control_socket)
    check((code, out.count("\n")) == (0, 10_001), f"`shoal routes`: {code}, {errors}")
