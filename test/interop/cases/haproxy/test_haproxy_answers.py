"""What the simulator's HAProxy was checked against is what the installed HAProxy says."""
import difflib
import glob
import os

from haproxy_answers import play, version
from rig import ROOT, Skip, check, test

RECORDINGS = os.path.join(ROOT, "test", "vectors", "haproxy")
WIDTH = 200  # The rows of `show stat` are longer: they are shown from their first difference on.


def recording(installed):
    """The file for this minor version, "3.2" of "3.2.26-1"; None: there is none."""
    minor = ".".join(installed.split(".")[:2])
    return next(iter(glob.glob(os.path.join(RECORDINGS, f"{minor}.*.txt"))), None)


def differences(recorded, now):
    """For people: each line that was answered otherwise, with both answers."""
    text = []
    for kind, begin, end, its_begin, its_end in difflib.SequenceMatcher(None, recorded, now, False).get_opcodes():
        if kind == "equal":
            continue
        asked = next((line for line in reversed(now[:its_begin + 1]) if line.startswith(("> ", "! "))), "")
        text.append(asked)
        was, its = recorded[begin:end], now[its_begin:its_end]
        same = len(os.path.commonprefix([was[0], its[0]])) if was and its else 0
        from_here = max(0, same - 40) if same > WIDTH // 2 else 0
        text += [f"    recorded: {line[from_here:from_here + WIDTH]}" for line in was]
        text += [f"    now:      {line[from_here:from_here + WIDTH]}" for line in its]
    return "\n".join(text)


@test(seconds=60)
def test_haproxy_answers_shoals_lines_as_recorded(scene):
    installed = version()
    path = recording(installed)
    if path is None:
        raise Skip(f"no recording of HAProxy {installed}; test/sim/README.md says how to add one")
    scene.say(f"HAProxy {installed}, compared with {os.path.basename(path)}")
    with open(path, encoding="ascii") as f:
        recorded = f.read().split("\n\n", 1)[1]  # Without the line that names the version.
    text = differences(recorded.splitlines(), play(scene).splitlines())
    check(not text, f"""HAProxy {installed} answers otherwise than {os.path.basename(path)} says:
{text}
If shoal copes with that, record this version in place of the other:
    git rm {os.path.relpath(path, ROOT)}
    test/interop/haproxy_answers.py > test/vectors/haproxy/{installed.split("-")[0]}.txt
and let the simulator's HAProxy (test/sim/haproxy_model.cc) answer the same: its test compares the two.""")
