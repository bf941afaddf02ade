"""Provides a minimal OpenID Connect provider, which signs in whoever the test names, without asking for a password."""
import base64
import http.server
import json
import secrets
import subprocess
import threading
import time
import urllib.parse

CLIENT_ID, CLIENT_SECRET = "app", "client-secret"


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*words, data=None):
    return subprocess.run(["openssl", *words], input=data, capture_output=True, check=True).stdout


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        provider, (path, _, query) = self.server, self.path.partition("?")
        if path == "/authorize":
            asked, code = dict(urllib.parse.parse_qsl(query)), secrets.token_hex(8)
            provider.codes[code] = {**provider.claims, **({"nonce": asked["nonce"]} if "nonce" in asked else {})}
            back = urllib.parse.urlencode({"code": code, "state": asked["state"]})
            self.reply({}, 302, [("Location", f"{asked['redirect_uri']}?{back}")])
        elif path == "/keys":
            self.reply({"keys": [provider.public_key()]})
        else:
            self.reply({"issuer": provider.url, "authorization_endpoint": f"{provider.url}/authorize",
                        "token_endpoint": f"{provider.url}/token", "jwks_uri": f"{provider.url}/keys",
                        "id_token_signing_alg_values_supported": ["RS256"]})

    def do_POST(self):
        asked = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        self.reply({"access_token": "unused", "token_type": "Bearer", "expires_in": 3600,
                    "id_token": self.server.token(self.server.codes.pop(asked["code"]))})

    def reply(self, value, status=200, headers=()):
        self.send_response_only(status)
        for header in [("Content-Type", "application/json"), *headers]:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())


class IdentityProvider(http.server.ThreadingHTTPServer):
    """The next user who signs in gets a token with the dictionary `claims`."""

    def __init__(self, scene):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.claims, self.codes = f"http://127.0.0.1:{self.server_address[1]}", {}, {}
        self._key = scene.path("identity.key")
        openssl("genrsa", "-out", self._key, "2048")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def public_key(self):
        modulus = openssl("rsa", "-in", self._key, "-noout", "-modulus").decode().strip().removeprefix("Modulus=")
        return {"kty": "RSA", "alg": "RS256", "use": "sig", "e": "AQAB", "n": base64url(bytes.fromhex(modulus))}

    def token(self, claims):
        claims = {"iss": self.url, "aud": CLIENT_ID, "exp": int(time.time()) + 3600, **claims}
        text = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
        return f"{text}.{base64url(openssl('dgst', '-sha256', '-sign', self._key, data=text.encode()))}"
