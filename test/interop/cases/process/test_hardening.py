"""Tests that the release binary has the compiler's and linker's hardening, and stays within its size and memory
limits."""
import os
import re
import shutil
import statistics

from rig import SHOAL, Say, check, private_kib, resident_kib, test, wait_until
from rig.gossip.swarm import Swarm
from rig.platforms.release_program import releases

FLAGS = {"amd64": "-fcf-protection=full", "arm64": "-mbranch-protection=standard"}
LANDING_PAD = {"amd64": "endbr64", "arm64": "paciasp"}
# docs/benchmarks.md promises about 4 MiB of resident memory, of which 1.7 MiB are pages of the binary. Each function
# that is newer than the link order can add 64 KiB. The default leaves room for eight, and a release leaves none.
PRIVATE_MIB = {"task": 1.25, "sidecar": 2.25}
RESIDENT_MIB = float(os.environ.get("SHOAL_TEST_RESIDENT_MIB", 4.5))
CALL = re.compile(r"\t(?:call|bl)\s+(?:0x)?([0-9a-f]+)")
INSPECTED = ("shoal::reactor::spawn", "shoal::assertion_failed", "shoal::swim::Core::send_sealed")


def callees(code, functions):
    """Returns the addresses that the disassembled code calls. `functions` maps an address to (name, size)."""
    return {int(address, 16) for address in CALL.findall(code)} & functions.keys()


def reaches_library_assertion(release, functions, code):
    """Returns true if the code calls libstdc++'s handler of a failed check, directly or through templates of the
    standard library that the compiler has not inlined."""
    pending, seen = callees(code, functions), set()
    while pending:
        seen.add(address := pending.pop())
        name, size = functions[address]
        if "__glibcxx_assert_fail" in name:
            return True
        if name.startswith("std::"):
            pending |= callees(release.disassembly(address, size), functions) - seen
    return False


@test(seconds=60)
def test_the_release_is_a_stripped_static_pie_with_full_relro(scene):
    for release in releases():
        headers = release.tool("readelf", "--wide", "--segments", "--sections", "--dynamic", release.path)
        for wanted in (r"type is DYN", r"GNU_RELRO", r"Flags: NOW PIE", r"GNU_STACK.* RW ", r"\.eh_frame_hdr"):
            check(re.search(wanted, headers), f"{release.architecture} lacks /{wanted}/:\n{headers}")
        for unwanted in ("INTERP", "NEEDED", "TEXTREL", " RWE ", ".symtab", ".debug_info"):
            check(unwanted not in headers, f"{release.architecture} has {unwanted}:\n{headers}")


@test(seconds=60)
def test_the_release_has_the_compilers_protections_in_shoals_own_code(scene):
    """Inspects the compiler flags and machine code of shoal's own functions. Finding a symbol such as __stack_chk_fail
    in the binary would prove nothing, because the statically linked Debian libraries also use it."""
    for release in releases():
        units = release.tool("readelf", "--debug-dump=info", "--dwarf-depth=1", release.symbols)
        # The units in /shoal/ include those that the link compiles, which take their flags from its command line.
        ours = [flags for flags, name in re.findall(r"DW_AT_producer(.*)\n.*\n.*DW_AT_name.*: (.*)", units)
                if name.startswith(("/shoal/", "src/", "./src/", "proto/", "mbedtls/"))]
        check(len(ours) > 15, f"only {len(ours)} of shoal's compilation units were found")
        for flag in ("-fstack-protector-strong", "-fstack-clash-protection", FLAGS[release.architecture]):
            check(all(flag in flags.split() for flags in ours), f"{release.architecture}: not all code has {flag}")

        functions = {address: (name, size) for name, address, size in release.functions()}
        code = "".join(release.disassembly(*release.function(name)) for name in INSPECTED)
        called = " ".join(functions[address][0] for address in callees(code, functions))
        for wanted in ("__stack_chk_fail", "__fprintf_chk"):
            check(wanted in called, f"{release.architecture}: no call of {wanted} among {called}")
        check(reaches_library_assertion(release, functions, code), f"{release.architecture}: no checks of libstdc++")
        check(LANDING_PAD[release.architecture] in code, f"{release.architecture}: no control-flow protection")


def memory_mib(scene, program, number, measure):
    """Returns {role: MiB} for a task and a sidecar in a cluster with 100 other members."""
    usual = {"gossip": {"profile": "lan"}, "log": {"level": "info"}}
    haproxy = scene.haproxy(name=f"haproxy{number}")
    sidecar = scene.sidecar(haproxy, name=f"proxy{number}", more=usual, start=False)
    task = scene.task(sidecar, f"task{number}", more=usual, start=False)
    sidecar.binary = task.binary = program
    sidecar.start().log.wait_for(Say.HAPROXY_UP, 10)
    swarm = Swarm(sidecar.port, 100)
    swarm.join()
    swarm.announce(swarm.members)
    task.start().log.wait_for(Say.ACCEPTED, 20)
    wait_until(lambda: sum(server.in_rotation for server in haproxy.servers()) == 101, 30, "101 servers", every=0.2)
    used = {shoal.settings["role"]: measure(shoal.pid) / 1024 for shoal in (task, sidecar)}
    check(len(task.members()) == 102, "the task did not know all members")
    return used


@test(seconds=60)
def test_the_release_is_within_its_budget_of_size_and_memory(scene):
    for release in releases():
        size = os.path.getsize(release.path)
        scene.say(f"{release.architecture}: {size} bytes")
        check(size <= 8_300_000, f"{release.architecture} has {size} bytes")
    # Measure a fresh copy. If another program has read the binary from disk, Linux caches it in larger pages, which
    # inflates the resident size.
    program = shutil.copy(SHOAL, scene.dir)
    for role, mib in memory_mib(scene, program, 0, private_kib).items():
        scene.say(f"{role}: {mib:.2f} MiB private")
        check(mib <= PRIVATE_MIB[role], f"the {role} has {mib:.2f} MiB of private memory")
    starts = [memory_mib(scene, program, number + 1, resident_kib) for number in range(3)]
    for role in PRIVATE_MIB:
        mib = statistics.median(start[role] for start in starts)
        scene.say(f"{role}: {mib:.2f} MiB resident")
        check(mib < RESIDENT_MIB, f"the {role} has {mib:.2f} MiB of resident memory; if new code has outdated the link "
                                  "order, run `test/bench/order BUILD src/app/link_order.ld`")
