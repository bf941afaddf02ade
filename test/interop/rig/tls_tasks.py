"""Starts tasks whose worker speaks TLS, with a self-signed certificate that does not name the worker's address."""
import os

from rig import PROGRAMS, PYTHON, merged
from rig.certificates import openssl


def certificate_of(scene, name):
    """Returns the paths of the worker's certificate and key, which are made at the first call."""
    certificate, key = scene.path(f"{name}.crt"), scene.path(f"{name}.key")
    if not os.path.exists(key):
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                "-subj", f"/CN={name}.test", "-keyout", key, "-out", certificate)
    return certificate, key


def tls_command(scene, name, *words):
    return [PYTHON, os.path.join(PROGRAMS, "tls_worker.py"), name, *certificate_of(scene, name), *map(str, words)]


def tls_task(scene, join, name, *words, more=None):
    """Starts a task with tls_worker.py, which gets the further arguments `words`."""
    own = {"task": {"protocol": "https"}, "worker": {"command": tls_command(scene, name, *words)}}
    return scene.task(join, name, more=merged(own, more))
