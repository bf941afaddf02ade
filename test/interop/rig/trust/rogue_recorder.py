"""Records a test's gossip, as somebody on the path of its packets could."""
import collections
import contextlib
import socket
import struct
import threading

from rig import Skip, own_network
from rig.gossip.peer import Heard
from rig.gossip.wire import SERF_QUERY, decrypted, opened

Datagram = collections.namedtuple("Datagram", "port data messages")


class Recorder:
    """Moves the test into a new network namespace, so that it can see no traffic but its own. Create it before starting
    any thread or program."""

    def __init__(self):
        own_network()
        try:
            self._socket = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP)
        except PermissionError:
            raise Skip("a raw socket is not permitted") from None
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self.datagrams = []
        self.on_query = lambda port, query: None

    def start(self, key, ports):
        """Collects the datagrams to these ports in `datagrams`, including those that were sent before this call."""
        threading.Thread(target=self._run, args=(key, ports), daemon=True).start()

    def _run(self, key, ports):
        while True:
            packet = self._socket.recv(65536)
            udp = packet[4 * (packet[0] & 15):]
            source, port = struct.unpack_from(">HH", udp)
            if port not in ports:
                continue
            with contextlib.suppress(ValueError):
                messages = [Heard(layers, data, source, key) for layers, data in opened(decrypted([key], udp[8:])[0])]
                self.datagrams.append(Datagram(port, udp[8:], messages))
                for heard in messages:
                    if heard.serf == SERF_QUERY:
                        self.on_query(port, heard.body)
