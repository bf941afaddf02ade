"""Merges dictionaries of shoal's settings and formats them as TOML."""
import json


def toml_text(settings):
    """Formats settings such as `{"role": "task", "gossip": {"bind": ...}, "gossip.timing": {...}}` as TOML."""
    def value(v):
        if isinstance(v, bool):
            return "true" if v else "false"
        if isinstance(v, (list, tuple)):
            return "[" + ", ".join(value(x) for x in v) + "]"
        if isinstance(v, dict):
            return "{ " + ", ".join(f"{k} = {value(x)}" for k, x in v.items()) + " }"
        return json.dumps(v) if isinstance(v, str) else str(v)

    lines = [f"{k} = {value(v)}" for k, v in settings.items() if not isinstance(v, dict)]
    for table, entries in settings.items():
        if isinstance(entries, dict):
            lines += ["", f"[{table}]"] + [f"{k} = {value(v)}" for k, v in entries.items()]
    return "\n".join(lines) + "\n"


def merged(base, more):
    """Returns a copy of `base` with each table updated from `more`. A value of None removes the key or table."""
    out = {k: dict(v) if isinstance(v, dict) else v for k, v in base.items()}
    for key, entry in (more or {}).items():
        if isinstance(entry, dict):
            table = out.setdefault(key, {})
            for k, v in entry.items():
                table.pop(k, None) if v is None else table.__setitem__(k, v)
        elif entry is None:
            out.pop(key, None)
        else:
            out[key] = entry
    return out
