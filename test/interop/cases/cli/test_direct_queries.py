"""Tests commands that query a cluster member which responds late or not at all."""
import concurrent.futures
import contextlib
import json

from rig import check, free_port, test, wait_until
from rig.cli.commands import with_warning
from rig.gossip.peer import Peer
from rig.gossip.wire import SERF_QUERY, SERF_RESPONSE, USER, field, pack


@test(seconds=60)
def test_a_server_list_that_arrives_after_the_query_was_repeated_is_used(scene):
    with contextlib.closing(Peer("slow", free_port(), {"role": "sidecar", "shoal": "2"})) as sidecar:
        task = scene.task([f"127.0.0.1:{sidecar.port}"], "task")
        task.wait_status("slow", "alive", 20)

        def queries():
            return sidecar.all(serf=SERF_QUERY, where=lambda heard: heard.body["Name"] == b"servers")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            listing = pool.submit(task.command, "servers", "-o", "json")
            wait_until(lambda: len(queries()) >= 2, 10, "the query and its repetition")
            first = queries()[0].body
            response = {"Flags": 0, "From": "slow", "ID": first["ID"], "LTime": first["LTime"],
                        "Payload": field(1, field(1, "elsewhere") + field(6, "serving"))}
            sidecar.send(bytes([USER, SERF_RESPONSE]) + pack(response), task.port)
            rows = json.loads(listing.result())["servers"]
        check([row["node"] for row in rows] == ["elsewhere"], f"not the sidecar's list: {rows}")


@test(seconds=60)
def test_a_command_to_a_silent_task_is_repeated_and_then_fails(scene):
    with contextlib.closing(Peer("silent", free_port(), {"role": "task", "shoal": "2"})) as silent:
        task = scene.task([f"127.0.0.1:{silent.port}"], "task")
        task.wait_status("silent", "alive", 20)
        code, said = with_warning(task, "drain", "silent")
        check(code == 75 and "the task does not answer" in said, f"{code}: {said}")
        datagrams = silent.all(serf=SERF_QUERY, where=lambda heard: heard.body["Name"] == b"steer")
        check(len(datagrams) == 2, f"{len(datagrams)} attempts by UDP")
