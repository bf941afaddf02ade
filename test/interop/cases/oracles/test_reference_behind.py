"""Puts nginx, Caddy or Traefik in front of `shoal proxy`, with TLS ending there. Each exchange of rig/reference must
fare as well as if that proxy talks to the workers itself, both without route options and with all of them."""
from rig import test
from rig.reference.comparison import GROUPS, compare, start_site
from rig.reference.fronts import Caddy, Nginx, Site, Traefik
from rig.reference.options import ShoalWithOptions, with_all_options

TOOLS = ["traefik"]
CLIENT = ("X-Forwarded-For", "127.0.0.1")


class TrustingShoal(ShoalWithOptions):
    def proxy_settings(self):
        return {**super().proxy_settings(), "proxy": {"trusted": ["127.0.0.1"]}}

    def start(self, services, pem):
        self.headers.append(CLIENT)  # The probes of the options come from the trusted address too.
        return super().start(services, pem)


def in_front_of(shoal, kind, site):
    services = {name: [shoal.http] for name in site.services}
    front = kind(shoal.scene, Site(services, site.authority), f"before-{shoal.name}")
    front.headers = [header for header in shoal.headers if header != CLIENT]
    front.haproxy, front.options = shoal.haproxy, [*shoal.options, "behind"]  # differences.py reads these.
    return front


def add_test(kind, group):
    def run(scene):
        site = start_site(scene, group)
        shoals = [TrustingShoal(scene, site, "plain", []), *with_all_options(scene, site, TrustingShoal)]
        compare(scene, group, [in_front_of(shoal, kind, site) for shoal in shoals], [kind(scene, site)])
    run.__name__ = f"test_reference_{group}_exchanges_are_unharmed_behind_{kind.__name__.lower()}"
    globals()[run.__name__] = test(seconds=480, home="long-options")(run)


def add_tests():
    for kind in (Nginx, Caddy, Traefik):
        for group in GROUPS:
            add_test(kind, group)


add_tests()
