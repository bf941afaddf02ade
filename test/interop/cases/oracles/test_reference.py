"""Tests that `shoal proxy` handles each request in rig/reference at least as well as nginx or Caddy does."""
from rig import test
from rig.cli.browser import Browser
from rig.reference.comparison import compare, start_fronts


@test(seconds=240)
def test_reference_sizes_and_endings_fare_as_behind_nginx_or_caddy(scene):
    compare(scene, start_fronts(scene, "app", "upload", "four", "pair"), "quick", at_once=6)


@test(seconds=240)
def test_reference_pauses_fare_as_behind_nginx_or_caddy(scene):
    compare(scene, start_fronts(scene, "app", "idle", "rpc"), "slow", at_once=100)


@test(seconds=240)
def test_reference_chromium_fares_as_behind_nginx_or_caddy(scene):
    fronts = start_fronts(scene, "app", "four", "small")
    browser = Browser(scene, "tls.test", fronts[0].ca_file)
    for front in fronts:
        front.browser = browser
    compare(scene, fronts, "browser", at_once=1)
