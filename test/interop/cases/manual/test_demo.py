"""Runs the demo in packaging/demo with the shoal binary under test, and checks its output."""
import os
import re

from rig import PYTHON, ROOT, check, test


@test(seconds=150)
def test_the_demo_routes_loses_no_request_to_a_stop_or_a_crash_and_rolls_a_bad_canary_back(scene):
    demo = scene.run("demo", [PYTHON, os.path.join(ROOT, "packaging", "demo", "demo.py")])
    status = demo.wait(140)
    shown = demo.log.text()
    check(status == 0, f"{status}: {shown}")
    for line in (r"app.example.com/api +app.example.com:api ", r"/api/users +api: 10\n", r"status 404: 10\n",
                 r"requests were sent meanwhile, 0 failed", r" 5%  rolling back: the new tasks fail significantly more",
                 r"after the rollback; answers came from:\n +app.example.com/ +four: \d+, one: \d+\n"):
        check(re.search(line, shown), f"nothing like {line} in {shown}")
