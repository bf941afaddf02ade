"""Tests that forward authentication works at least as well in `shoal proxy` as in Traefik or Caddy."""
from rig import test, wait_until
from rig.platforms import tools
from rig.reference.auth_exchanges import GROUP, PLAIN
from rig.reference.auth_fronts import COPIED, GuardingCaddy, GuardingShoal, GuardingTraefik, start_guarded_site
from rig.reference.comparison import compare, fault_of
from rig.reference.exchange import EXCHANGES

TOOLS = ["traefik"]
KINDS = {"shoal": GuardingShoal, "traefik": GuardingTraefik, "caddy": GuardingCaddy}


def compare_with_others(scene, copied):
    tools.folder_of("traefik")  # Without Traefik, this skips the test before it has started anything.
    site, servers = start_guarded_site(scene)
    shoal, *others = [kind(scene, site, servers, copied, name) for name, kind in KINDS.items()]
    # A proxy that is configured wrongly would fail every exchange, and so would demand nothing of shoal.
    for front in others:
        for plain in (each for each in EXCHANGES if (each.group, each.name) == (GROUP, PLAIN)):
            wait_until(lambda: not fault_of(plain, front), 30, f"{front.name} to pass {plain.name} {plain.client}")
    compare(scene, GROUP, [shoal], others, at_once=4)


@test(seconds=300)
def test_reference_forward_authentication_with_copied_headers_fares_as_behind_traefik_or_caddy(scene):
    compare_with_others(scene, COPIED)


@test(seconds=300)
def test_reference_forward_authentication_by_itself_fares_as_behind_traefik_or_caddy(scene):
    compare_with_others(scene, [])
