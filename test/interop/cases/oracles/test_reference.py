"""Tests that `shoal proxy` handles each request in rig/reference at least as well as nginx or Caddy does, both without
route options and with all of them. The long suite tries each option by itself, against a route without options."""
from rig import test
from rig.reference.comparison import GROUPS, compare, start_site
from rig.reference.fronts import Caddy, Nginx, Shoal
from rig.reference.options import OPTIONS, ShoalWithOptions, with_all_options


def compare_with_others(scene, group):
    site = start_site(scene, group)
    compare(scene, group, [Shoal(scene, site), *with_all_options(scene, site)],
            [Nginx(scene, site), Caddy(scene, site)])


@test(seconds=480)
def test_reference_sizes_and_endings_fare_as_behind_nginx_or_caddy(scene):
    compare_with_others(scene, "quick")


@test(seconds=360)
def test_reference_pauses_fare_as_behind_nginx_or_caddy(scene):
    compare_with_others(scene, "slow")


@test(seconds=360)
def test_reference_chromium_fares_as_behind_nginx_or_caddy(scene):
    compare_with_others(scene, "browser")


def add_test(option, group):
    def run(scene):
        site = start_site(scene, group)
        compare(scene, group, [ShoalWithOptions(scene, site, option, [option])], [Shoal(scene, site)])
    run.__name__ = f"test_reference_{group}_exchanges_are_unharmed_by_{option}"
    globals()[run.__name__] = test(seconds=240, home="long-options")(run)


def add_tests():
    for option in OPTIONS:
        for group in GROUPS:
            add_test(option, group)


add_tests()
