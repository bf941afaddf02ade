"""Provides the helpers for the interop tests. Most tests need only those of rig/core/, which are re-exported here."""
from rig.core.checks import Failure, Skip, TimedOut, check, hold_true, test, wait_until  # noqa: F401
from rig.core.constants import (GRACE_SECONDS, IS_SOAK, KEY, KEY_TEXT, POOL, PROGRAMS, PYTHON, ROOT,  # noqa: F401
                                SEED, SHOAL, WORKER)
from rig.core.haproxy import (HAProxy, RotationWatch, Server, in_flight, row_of, runtime, servers_in,  # noqa: F401
                              serves_at)
from rig.core.namespaces import need_namespaces, own_host, own_network, own_run_directory, own_tmpfs  # noqa: F401
from rig.core.ports import accepts_tcp, free_port, http_get  # noqa: F401
from rig.core.privileges import (AS_ROOT, NOBODY, SETPRIV, as_user, can_abort_connections,  # noqa: F401
                                 capabilities_of, keeping, need_capabilities)
from rig.core.processes import (Log, become_subreaper, children_of, descriptors_of, die_with_parent,  # noqa: F401
                                freeze, handles, is_running, private_kib, resident_kib, state_of,
                                threads_of)
from rig.core.relay import Relay, unexpected_lines  # noqa: F401
from rig.core.scene import Scene  # noqa: F401
from rig.core.serf import SerfAgent, serf  # noqa: F401
from rig.core.settings import merged, toml_text  # noqa: F401
from rig.core.shoal import Say, Shoal, Worker  # noqa: F401
