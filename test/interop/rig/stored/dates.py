"""Moves the dates in stored files, so that tests of these files do not depend on the day on which they run."""
import base64
import datetime
import re
import ssl
import string
import subprocess
import tempfile

SEQUENCE, BIT_STRING, UTC_TIME, GENERALIZED_TIME = 0x30, 0x03, 0x17, 0x18
CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----\n([^-]+)-----END CERTIFICATE-----\n")
# The second form is the end of a server's name, which is the time of its task's start in base 36.
TIMESTAMP = re.compile(r"\b(\d{13})\b|(?<=-)([0-9a-z]{8})\b")
# No stored time in milliseconds is further than this from the moment of saving.
TIMESTAMPS_WITHIN_SECONDS = 86400


def _base36(number):
    return _base36(number // 36) + (string.digits + string.ascii_lowercase)[number % 36] if number else ""


def moved_timestamps(text, saved_at, seconds):
    def moved(match):
        ms, written = (int(match[1]), str) if match[1] else (int(match[2], 36), _base36)
        return written(ms + seconds * 1000) if abs(ms / 1000 - saved_at) < TIMESTAMPS_WITHIN_SECONDS else match[0]
    return TIMESTAMP.sub(moved, text)


def _split(data):
    """Returns the (tag, contents) of each DER element in `data`."""
    found = []
    while data:
        start = 2 + (data[1] & 0x7f if data[1] & 0x80 else 0)
        end = start + (int.from_bytes(data[2:start], "big") if data[1] & 0x80 else data[1])
        found.append((data[0], data[start:end]))
        data = data[end:]
    return found


def _join(*elements):
    def length(size):
        digits = size.to_bytes((size.bit_length() + 7) // 8 or 1, "big")
        return digits if size < 0x80 else bytes([0x80 + len(digits)]) + digits
    return b"".join(bytes([tag]) + length(len(contents)) + contents for tag, contents in elements)


def _moved_time(tag, contents, seconds):
    at = datetime.datetime.strptime(contents.decode(), "%y%m%d%H%M%SZ" if tag == UTC_TIME else "%Y%m%d%H%M%SZ")
    at += datetime.timedelta(seconds=seconds)
    text = at.strftime("%Y%m%d%H%M%SZ").encode()
    return (UTC_TIME, text[2:]) if at.year < 2050 else (GENERALIZED_TIME, text)


def _signer(signed, signature, keys):
    with tempfile.NamedTemporaryFile() as file:
        file.write(signature)
        file.flush()
        return next(key for key in keys if subprocess.run(
            ["openssl", "dgst", "-sha256", "-prverify", key, "-signature", file.name], input=signed,
            capture_output=True, check=False).returncode == 0)


def moved_certificates(text, seconds, keys):
    """Moves the validity of each certificate in `text`, and signs it again with its issuer's key, which must be one of
    the files `keys`. Nothing else in the certificate changes."""
    def moved(match):
        body, algorithm, (_, signature) = _split(_split(base64.b64decode(match[1]))[0][1])
        fields = _split(body[1])
        # The validity is the third sequence, after the signature's algorithm and the issuer.
        validity = [index for index, (tag, _) in enumerate(fields) if tag == SEQUENCE][2]
        fields[validity] = SEQUENCE, _join(*(_moved_time(*one, seconds) for one in _split(fields[validity][1])))
        signed = _join((SEQUENCE, _join(*fields)))
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", _signer(_join(body), signature[1:], keys)],
                                   input=signed, capture_output=True, check=True).stdout
        return ssl.DER_cert_to_PEM_cert(_join((SEQUENCE, signed + _join(algorithm, (BIT_STRING, b"\0" + signature)))))
    return CERTIFICATE.sub(moved, text)


def _hash64(text):
    """Is hash64() of src/base/hash.h."""
    value, mask = 0xcbf29ce484222325, 2**64 - 1
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001b3 & mask
    for shift, factor in ((30, 0xbf58476d1ce4e5b9), (27, 0x94d049bb133111eb), (31, 1)):
        value = (value ^ value >> shift) * factor & mask
    return value


def moved_files(files, saved_at, seconds, keys):
    """Returns `files`, which maps names to texts, as they would be if they had been saved `seconds` later."""
    moved = {name: moved_timestamps(moved_certificates(text, seconds, keys), saved_at, seconds)
             for name, text in files.items()}
    # The name of a proxy's copy of a certificate ends with 63 bits of its hash.
    for name, text in files.items():
        if match := re.search(r"/loaded/\w+-(\w+)\.pem$", name):
            new = f"{int(match[1], 16) ^ (_hash64(text) ^ _hash64(moved[name])) % 2**63:016x}"
            moved = {each.replace(match[1], new): said.replace(match[1], new) for each, said in moved.items()}
    return moved
