"""Thousands of hand-made tasks as in interop/rig/gossip/swarm.py, which say what they are before they are ready, too: a
sidecar asks each member that comes, and a task that kept silent then would be heard half a second late."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from rig.gossip.swarm import Swarm  # noqa: E402
from rig.gossip.wire import announce  # noqa: E402


class Tasks(Swarm):
    _is_ready = True

    def _asked(self, body, m):
        with self.changed:  # Nobody's word changes meanwhile.
            if m.word is not None:
                return super()._asked(body, m)
            m.word, self._is_ready = "announce", False
            super()._asked(body, m)
            m.word, self._is_ready = None, True
            return None

    def _payload(self, m):
        if self._is_ready:
            return super()._payload(m)
        return announce(0, self.pool, "unready", start_id=m.start_id, seq=m.seq)
