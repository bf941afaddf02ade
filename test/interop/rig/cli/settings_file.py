"""Validates shoal's settings, and changes them while shoal runs."""
import signal
import subprocess

from rig import POOL, SHOAL, merged, toml_text

KEPT = '"level":"error","event":"SIGHUP: the settings stay as they are"'


def rewrite(shoal, more, text=None):
    """Rewrites the settings file and sends SIGHUP. Returns the log's offset from before the change."""
    mark = shoal.log.mark()
    with open(shoal.config, "w", encoding="utf-8") as f:
        f.write(toml_text(merged(shoal.settings, more)) if text is None else text)
    shoal.signal(signal.SIGHUP)
    return mark


def check_reload_refused(shoal, reason):
    mark = shoal.log.mark()
    shoal.signal(signal.SIGHUP)
    shoal.log.wait_for(f"{KEPT}.*{reason}", 20, mark)


def config_check(*words, **options):
    """Runs `shoal config check`. It limits CPU time instead of elapsed time, so a busy machine causes no timeout."""
    return subprocess.run(["prlimit", "--cpu=30", SHOAL, "config", "check", *words], capture_output=True, text=True,
                          check=False, **{"env": {}, **options})


def members(*rules):
    return {f"haproxy.backend.{POOL}": {"members": list(rules)}, "haproxy": {"backend": None, "default_backend": POOL}}
