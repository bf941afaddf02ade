"""Runs a second service beside the one that a test of the package is about. Some faults need two services to show, such
as units that share a user, or a step for one service that disturbs another."""
from rig import check, wait_until

NAME, HOST = "bystander", "bystander.example.com"
UNIT = f"shoal-task@{NAME}"
# The worker answers with the service's name, so a request that reaches another service is noticed.
WORKER = """#!/usr/bin/perl
use IO::Socket; $SIG{TERM} = sub { exit 0 };
my $listener = IO::Socket::INET->new_from_fd(3, "r+");
while (1) {
  my $client = $listener->accept or next;
  while (<$client>) { last if /^\\r?$/ }
  print $client "HTTP/1.1 200 OK\\r\\nContent-Length: 9\\r\\nConnection: close\\r\\n\\r\\nbystander";
  close $client;
}
"""
ROUTED = f'[task]\nroute = ["{HOST}"]\n'
# These lines continue the last frontend of a haproxy.cfg, for a sidecar that has no routes.
HAPROXY_LINES = f"    use_backend {NAME} if {{ hdr(host) {HOST} }}\nbackend {NAME}\n    balance roundrobin\n"


def main_pid(machine, unit):
    return machine.says(f"systemctl show --property MainPID --value {unit}")


class Bystander:
    """The unit shoal-task@bystander on `machine`. Its requests go to port 80 of `proxy`, by default the same machine.

    `settings` are added to its settings file. With `has_token`, it gets its route from a token of the proxy."""

    def __init__(self, machine, settings="", has_token=False, proxy=None):
        self.machine, self.proxy, self.pid = machine, proxy or machine, None
        machine.write(f"/usr/local/bin/{NAME}", WORKER, "755")
        machine.write(f"/etc/shoal/{NAME}.toml",
                      f'role = "task"\n[worker]\ncommand = ["/usr/local/bin/{NAME}"]\n{settings}')
        if has_token:
            token = self.proxy.says(f"shoal token --route {HOST}")
            machine.write(f"/etc/shoal/{NAME}.env", f"SHOAL_TOKEN={token}\n", "600")
        self.start()

    def start(self):
        self.machine.run(f"systemctl start {UNIT}")
        self.pid = main_pid(self.machine, UNIT)
        self.check()

    def check(self):
        """Checks that the service answers, was not restarted, and shares its user with no other task."""
        # A proxy with HTTPS redirects the request. Other checks are about certificates, so this one accepts any.
        ask = f"curl -sfLk -m 10 --resolve {HOST}:80:127.0.0.1 --resolve {HOST}:443:127.0.0.1 http://{HOST}/"
        wait_until(lambda: self.proxy.run(ask, fails=None).stdout == NAME, 60, "the second service to answer")
        check(main_pid(self.machine, UNIT) == self.pid, "the second service was restarted")
        users = {pid: self.machine.run(f"ps -o uid= -p {pid}", fails=None).stdout
                 for pid in main_pid(self.machine, "'shoal-task@*'").split()}
        check(list(users.values()).count(users[self.pid]) == 1, f"two services have one user: {users}")


def watched(steps):
    """Passes on the descriptions that a test yields, and checks its bystander before each.

    The test yields a Bystander once it has started one, and None once it has ended it on purpose."""
    bystander = None
    for step in steps:
        if not isinstance(step, str):
            bystander = step
            continue
        if bystander:
            try:
                bystander.check()
            except Exception as failure:
                steps.throw(failure)  # The test reports its logs, and ends its machines.
        yield step
