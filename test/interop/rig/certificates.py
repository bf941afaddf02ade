"""Creates test certificates and chains with openssl, signed by an existing CA and stored in that CA's directory.

This example creates an intermediate CA and a server certificate. `certificates` is an `etcd.Certificates`.

    root = Certificate.existing(certificates.ca_file)
    server = root.issue("middle", AUTHORITY, P384).issue("server", FOR_HERE, RSA)
"""
import os
import shutil
import subprocess

from rig import check

P256, P384, P521 = (("EC", "-pkeyopt", f"ec_paramgen_curve:P-{bits}") for bits in (256, 384, 521))
RSA, ED25519 = ("RSA",), ("ED25519",)
AUTHORITY = "basicConstraints=critical,CA:TRUE"
FOR_CLIENTS = "extendedKeyUsage=clientAuth"
FOR_HERE = "subjectAltName=IP:127.0.0.1,DNS:localhost"


def openssl(*words):
    done = subprocess.run(["openssl", *words], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"openssl {words[0]}: {done.stderr}")


class Certificate:
    """Holds the paths of a certificate (`file`), its key (`key`), and the certificate plus intermediates (`chain`)."""

    def __init__(self, stem, above):
        self.file, self.key, self.chain = f"{stem}.crt", f"{stem}.key", f"{stem}.chain"
        self._above = above  # This is the PEM text of the intermediate certificates, or None for a root CA.

    @classmethod
    def existing(cls, root_file):
        return cls(root_file.removesuffix(".crt"), None)

    def text(self):
        with open(self.file, encoding="ascii") as f:
            return f.read()

    def issue(self, name, extensions, kind=P256, more=()):
        """Creates and returns a certificate that is signed by this one.

        `extensions` is the text of an openssl extension file. `more` has extra arguments for `openssl x509`."""
        stem = os.path.join(os.path.dirname(self.file), name)
        above = "" if self._above is None else self.text() + self._above
        made = Certificate(stem, above)
        with open(f"{stem}.ext", "w", encoding="ascii") as f:
            f.write(extensions + "\n")
        openssl("genpkey", "-algorithm", *kind, "-out", made.key)
        openssl("req", "-new", "-key", made.key, "-subj", f"/CN={name}", "-out", f"{stem}.csr")
        openssl("x509", "-req", "-in", f"{stem}.csr", "-CA", self.file, "-CAkey", self.key, "-days", "30",
                "-extfile", f"{stem}.ext", *more, "-out", made.file)
        with open(made.chain, "w", encoding="ascii") as f:
            f.write(made.text() + above)
        return made

    def traditional(self):
        """Converts the key file from PKCS #8 to the algorithm's traditional format, and returns self."""
        openssl("pkey", "-in", self.key, "-traditional", "-out", f"{self.key}.old")
        os.replace(f"{self.key}.old", self.key)
        return self


def put_in_place(pair, target):
    """Copies the (certificate, key) files in `pair` over the paths in `target`, replacing each file atomically."""
    for source, path in zip(pair, target):
        shutil.copy(source, path + ".new")
        os.replace(path + ".new", path)
