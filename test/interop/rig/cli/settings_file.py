"""Settings that are checked, or changed while shoal runs."""
import signal
import subprocess

from rig import POOL, SHOAL, merged, toml_text

KEPT = '"level":"error","event":"SIGHUP: the settings stay as they are"'


def rewrite(shoal, more, text=None):
    """Other settings in its file, and SIGHUP. Gives where its log was before."""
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
    """With a limit on processor time, which a busy machine does not use up."""
    return subprocess.run(["prlimit", "--cpu=30", SHOAL, "config", "check", *words], capture_output=True, text=True,
                          check=False, **{"env": {}, **options})


def members(*rules):
    return {f"haproxy.backend.{POOL}": {"members": list(rules)}, "haproxy": {"backend": None, "default_backend": POOL}}
