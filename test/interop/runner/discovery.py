"""Finds the tests in cases/."""
import functools
import importlib
import pathlib

import rig

INTEROP = pathlib.Path(rig.ROOT, "test", "interop")


def modules():
    return [f"cases.{path.parent.name}.{path.stem}" for path in sorted(INTEROP.glob("cases/*/test_*.py"))]


def all_tests():
    """Returns a dictionary that maps each test's name to its function, ordered by file and line."""
    return {name: test for module in modules() for name, test in tests_of(module).items()}


def tests_of(module_name):
    found, module = {}, importlib.import_module(module_name)
    own = [f for f in vars(module).values() if hasattr(f, "shoal_test") and f.__module__ == module_name]
    for function in sorted(own, key=lambda f: f.__code__.co_firstlineno):
        name = function.__name__.removeprefix("test_")
        found[name] = function
        if function.shoal_test["also_encrypted"]:
            found[f"{name}_encrypted"] = encrypted(function)
    return found


def encrypted(function):
    @functools.wraps(function)
    def run(scene):
        scene.key = rig.KEY_TEXT
        function(scene)
    return run
