"""An HTTP/1 worker that holds thousands of requests in one thread. It listens on $PORT, and the path decides:

    /download   It sends an endless response, as fast as the connection takes it.
    /slow       It waits. SIGUSR2 turns all such requests into downloads.
    /late       It sends the head of a download, and waits. SIGUSR1 continues 20 such requests, and SIGUSR2 them all.
    /poll       It never answers.
    /upload     It never reads the request's body.
    /socket     It accepts the upgrade to a websocket, and then returns each byte that it receives.
    /events     It sends the head of an event stream, and waits.

Any other request gets 200 at once."""
import contextlib
import os
import resource
import select
import signal
import socket

PART = bytes(65536)
DOWNLOAD = b"HTTP/1.1 200 OK\r\nContent-Length: 1000000000000\r\n\r\n"
ANSWERS = {b"/download": DOWNLOAD, b"/late": DOWNLOAD,
           b"/socket": b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                       b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n",
           b"/events": b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n",
           b"/slow": b"", b"/poll": b"", b"/upload": b""}
EVENTS = {b"/download": select.EPOLLOUT, b"/upload": 0}
PLAIN_ANSWER = b"HTTP/1.1 200 OK\r\nX-Worker: crowd\r\nContent-Length: 0\r\n\r\n"


class Server:
    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=4096)
        # Small buffers keep the kernel's share of a stalled transfer small. Accepted sockets inherit them.
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            self.listener.setsockopt(socket.SOL_SOCKET, option, 65536)
        self.poller, self.sockets, self.paths, self.due = select.epoll(), {}, {}, 0
        self.poller.register(self.listener, select.EPOLLIN)

    def begin(self, fd, path):
        self.sockets[fd].send(ANSWERS.get(path, PLAIN_ANSWER))
        if path in ANSWERS:
            self.paths[fd] = path
            self.poller.modify(fd, EVENTS.get(path, select.EPOLLIN) | select.EPOLLRDHUP)

    def serve(self, fd, events):
        peer, path = self.sockets[fd], self.paths.get(fd)
        if events & (select.EPOLLRDHUP | select.EPOLLERR | select.EPOLLHUP):
            raise ConnectionError
        if path == b"/download":
            peer.send(PART)
        elif path == b"/socket":
            peer.send(peer.recv(4096))
        else:
            self.begin(fd, peer.recv(4096).split(b" ")[1])

    def run(self):
        while True:
            for fd, events in self.poller.poll(0.2):
                if fd == self.listener.fileno():
                    peer = self.listener.accept()[0]
                    peer.setblocking(False)
                    self.sockets[peer.fileno()] = peer
                    self.poller.register(peer, select.EPOLLIN | select.EPOLLRDHUP)
                    continue
                try:
                    self.serve(fd, events)
                except BlockingIOError:
                    pass
                except ConnectionError:
                    self.paths.pop(fd, None)
                    self.sockets.pop(fd).close()
            if self.due:
                due, self.due = self.due, 0
                for fd in [fd for fd, path in self.paths.items() if path in (b"/slow", b"/late")][:due]:
                    # A second head is part of the body.
                    with contextlib.suppress(ConnectionError):
                        self.begin(fd, b"/download")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    server = Server()
    signal.signal(signal.SIGUSR1, lambda *_: setattr(server, "due", server.due + 20))
    signal.signal(signal.SIGUSR2, lambda *_: setattr(server, "due", len(server.paths)))
    server.run()
