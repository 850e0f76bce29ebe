"""An identity provider for tests: keys, signed tokens, and a small server on loopback."""
import base64
import functools
import http.server
import json
import os
import select
import socket
import ssl
import threading
import time
import urllib.parse

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

ISSUER = "https://issuer.invalid"
AUDIENCE = "flotilla"
CURVES = {"ES256": ec.SECP256R1, "ES384": ec.SECP384R1, "ES512": ec.SECP521R1}


def encode_number(number, bits):
    return base64.urlsafe_b64encode(number.to_bytes((bits + 7) // 8, "big")).rstrip(b"=").decode()


class SigningKey:
    def __init__(self, key_id="first", algorithm="RS256"):
        self.key_id = key_id
        self.algorithm = algorithm

    @functools.cached_property  # every worker imports every test file, and an RSA key takes up to half a second
    def private(self):
        curve = CURVES.get(self.algorithm)
        return ec.generate_private_key(curve()) if curve else rsa.generate_private_key(65537, 2048)

    def jwk(self):
        numbers, bits = self.private.public_key().public_numbers(), self.private.key_size
        entry = {"kid": self.key_id, "alg": self.algorithm, "use": "sig"}
        if self.algorithm in CURVES:
            return entry | {"kty": "EC", "crv": f"P-{bits}",
                            "x": encode_number(numbers.x, bits), "y": encode_number(numbers.y, bits)}
        return entry | {"kty": "RSA", "n": encode_number(numbers.n, bits), "e": encode_number(numbers.e, 24)}

    def token(self, user, lifetime_s=3600, **claims):
        """Returns a signed token.  A claim of None is left out."""
        now = int(time.time())
        claims = {"sub": user, "iss": ISSUER, "aud": AUDIENCE, "iat": now, "exp": now + lifetime_s} | claims
        return jwt.encode({name: value for name, value in claims.items() if value is not None},
                          self.private, self.algorithm, {"kid": self.key_id})


def jwks(*keys):
    return json.dumps({"keys": [key.jwk() for key in keys]}).encode()


def write_jwks(path, *keys):
    with open(f"{path}.new", "wb") as file:
        file.write(jwks(*keys))
    os.replace(f"{path}.new", path)
    return path


def oauth_config(source):
    """Returns the config of a broker that takes its keys from a file or an address."""
    return {"oauth_jwks": str(source), "oauth_issuer": ISSUER, "oauth_audience": AUDIENCE}


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.server.downloads += 1
        self.server.requests.append(self.requestline)
        if self.server.raw_answer is None:
            self.answer(200, jwks(*self.server.keys))
        else:
            self.wfile.write(self.server.raw_answer)

    def do_CONNECT(self):
        """Acts as a proxy whose tunnels all lead to tunnel_port."""
        self.server.requests.append(self.requestline)
        with socket.create_connection(("127.0.0.1", self.server.tunnel_port)) as far:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            other = {self.connection: far, far: self.connection}
            while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                other[source].sendall(data)

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        pair = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode()
        client, _, secret = (urllib.parse.unquote(part) for part in pair.partition(":"))
        if self.server.clients.get(client) == secret:
            token = self.server.keys[0].token(client)
            self.answer(200, json.dumps({"access_token": token, "token_type": "Bearer"}).encode())
        else:
            self.answer(401, b'{"error": "invalid_client"}')

    def log_message(self, *_):
        pass


class TokenServer(http.server.ThreadingHTTPServer):
    """Serves the keys at jwks_url, and tokens for client credentials at token_url, inside a `with`.

    clients: secrets by client id.  tls: the paths of a certificate and its key.
    """

    def __init__(self, *keys, clients=None, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.keys = list(keys)
        jwks(*keys)  # generates the keys now: on a busy machine that can outlast the broker's patience for a download
        self.clients = clients or {}
        self.raw_answer = None  # replaces the whole answer with the keys
        self.downloads = 0
        self.requests = []  # the first lines of GET and CONNECT
        self.tunnel_port = None
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        origin = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.jwks_url = f"{origin}/jwks"
        self.token_url = f"{origin}/token"

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
