"""A client of the schema registry's REST API that hides nothing, and small Avro schemas."""
import base64
import http.client
import json
import urllib.parse

from cluster import PATIENCE_SECONDS, wait_for

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"


def record(name="R", **fields):
    """Returns the text of an Avro record.  A field is a type, or a pair of type and default."""
    return json.dumps({"type": "record", "name": name, "fields": [
        {"name": field, "type": kind[0], "default": kind[1]} if isinstance(kind, tuple) else {"name": field, "type": kind}
        for field, kind in fields.items()]}, separators=(",", ":"))


def quoted(subject):
    return urllib.parse.quote(subject, safe="")


class Registry:
    """The registry of a broker.  login: a user and a password.  tls: the context of a client."""

    def __init__(self, broker, login=None, tls=None):
        self.broker = broker
        self.tls = tls
        self.headers = {"Content-Type": CONTENT_TYPE}
        if login:
            self.headers["Authorization"] = "Basic " + base64.b64encode(":".join(login).encode()).decode()

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection(self.broker.registry, timeout=PATIENCE_SECONDS, context=self.tls)
        return http.client.HTTPConnection(self.broker.registry, timeout=PATIENCE_SECONDS)

    def send(self, method, path, body=None, headers=None):
        """Returns the status and the text of the response.  body: bytes, or a value for JSON."""
        connection = self.connect()
        try:
            connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body),
                               self.headers | (headers or {}))
            response = connection.getresponse()
            assert response.headers["Content-Type"] == CONTENT_TYPE
            return response.status, response.read().decode()
        finally:
            connection.close()

    def ask(self, method, path, body=None, headers=None):
        """Does the same with the JSON of the response, and asks again while the registry has no leader."""
        def attempt():
            status, text = self.send(method, path, body, headers)
            answer = json.loads(text)
            if status != 200:
                assert str(answer["error_code"]).startswith(str(status)), answer
                assert answer["message"]
            return None if status != 200 and answer["error_code"] in {50002, 50004, 50301} else (status, answer)
        return wait_for(attempt, f"an answer to {method} {path}")

    def ok(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        assert status == 200, answer
        return answer

    def code(self, method, path, body=None, headers=None):
        """Returns the error_code, or 200."""
        status, answer = self.ask(method, path, body, headers)
        return status if status == 200 else answer["error_code"]

    def get(self, path):
        return self.ok("GET", path)

    def register(self, subject, schema, query="", **more):
        """Returns the id."""
        return self.ok("POST", f"/subjects/{quoted(subject)}/versions{query}", {"schema": schema, **more})["id"]
