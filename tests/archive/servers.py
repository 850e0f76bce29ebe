"""S3 servers for tests: MinIO and Garage on loopback, each with one empty bucket. tools/setup archive-test installs them."""
import datetime
import hashlib
import hmac
import os
import pathlib
import secrets
import subprocess
import urllib.parse
import urllib.request
from xml.etree import ElementTree

from cluster import PortLease, wait_for

PROGRAMS = pathlib.Path(__file__).resolve().parents[2] / "build-archive" / "bin"
BUCKET = "archive"
PREFIX = "some/prefix/"


class Server:
    region = "us-east-1"

    def __init__(self, directory, host="127.0.0.1"):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir()
        self.ports = PortLease()
        self.port = self.ports.take()
        self.address = f"{host}:{self.port}"
        self.endpoint = f"http://{self.address}"
        self.key_id, self.secret = "GK" + secrets.token_hex(12), secrets.token_hex(32)
        self.credentials_file = self.directory / "credentials"
        self.credentials_file.write_text(f"aws_access_key_id = {self.key_id}\naws_secret_access_key = {self.secret}\n")
        self.url = f"s3://{BUCKET}/{PREFIX}"
        self.process = None

    def __enter__(self):
        try:
            self.found()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.stop()
        self.ports.release()

    def settings(self):
        """Returns the config keys of a broker."""
        return {"archive_url": self.url, "archive_endpoint": self.endpoint, "archive_region": self.region,
                "archive_credentials_file": self.credentials_file}

    def tool_options(self):
        """Returns the options of the tool that go with --from URL."""
        return ["--endpoint", self.endpoint, "--region", self.region, "--credentials-file", self.credentials_file]

    def launch(self, *command, **environment):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env={"HOME": self.directory, "PATH": os.environ["PATH"], **environment})

    def start(self):
        """Starts the server again, at the same port and with its objects."""
        self.run()
        self.wait_until(lambda: self.request("GET", "", {"list-type": "2", "max-keys": "1"}), "lists its bucket")

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def wait_until(self, step, what):
        def succeeds():
            assert self.process.poll() is None, (self.directory / "log").read_text()[-3000:]
            try:
                step()
            except (OSError, subprocess.CalledProcessError):
                return False
            return True
        wait_for(succeeds, f"{type(self).__name__} {what}")

    def request(self, method, key, query=None, body=None):
        """Sends a request with a signature that owes nothing to libcurl, and returns the body of the answer."""
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        path = f"/{BUCKET}/{key}" if key else f"/{BUCKET}"
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        headers = {"host": self.address, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        canonical = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "",
                               ";".join(headers), "UNSIGNED-PAYLOAD"])
        scope = [now[:8], self.region, "s3", "aws4_request"]
        text = "\n".join(["AWS4-HMAC-SHA256", now, "/".join(scope), hashlib.sha256(canonical.encode()).hexdigest()])
        signature = f"AWS4{self.secret}".encode()
        for part in *scope, text:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.key_id}/{'/'.join(scope)}, "
                                    f"SignedHeaders={';'.join(headers)}, Signature={signature.hex()}")
        request = urllib.request.Request(f"{self.endpoint}{path}?{query}", body, headers, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
            return answer.read()

    def keys(self):
        """Returns {key: size} of the archive's objects."""
        sizes, query = {}, {"list-type": "2", "prefix": PREFIX}
        while True:
            page = ElementTree.fromstring(self.request("GET", "", query))
            for entry in page.findall("{*}Contents"):
                sizes[entry.findtext("{*}Key").removeprefix(PREFIX)] = int(entry.findtext("{*}Size"))
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def read(self, key):
        return self.request("GET", PREFIX + key)

    def write(self, key, content):
        self.request("PUT", PREFIX + key, body=content)

    def delete(self, key):
        self.request("DELETE", PREFIX + key)


class Minio(Server):
    def found(self):
        self.console_port = self.ports.take()
        (self.directory / "data" / BUCKET).mkdir(parents=True)  # MinIO takes the folder for a bucket
        self.start()

    def run(self):
        self.launch(PROGRAMS / "minio", "server", "--quiet", "--address", self.address,
                    "--console-address", f"127.0.0.1:{self.console_port}", self.directory / "data",
                    MINIO_ROOT_USER=self.key_id, MINIO_ROOT_PASSWORD=self.secret, MINIO_UPDATE="off",
                    MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")


class Garage(Server):
    region = "garage"

    def found(self):
        peers = f"127.0.0.1:{self.ports.take()}"
        (self.directory / "garage.toml").write_text(f"""
            metadata_dir = "{self.directory}/meta"
            data_dir = "{self.directory}/data"
            db_engine = "sqlite"
            replication_factor = 1
            rpc_bind_addr = "{peers}"
            rpc_public_addr = "{peers}"
            rpc_secret = "{secrets.token_hex(32)}"
            [s3_api]
            s3_region = "{self.region}"
            api_bind_addr = "{self.address}"
            """)
        self.run()
        self.wait_until(lambda: self.administer("status"), "answers")
        self.administer("layout", "assign", "--zone", "one", "--capacity", "10G", self.administer("node", "id", "-q")[:16])
        self.administer("layout", "apply", "--version", "1")
        self.wait_until(lambda: self.administer("bucket", "create", BUCKET), "makes its bucket")
        self.administer("key", "import", "--yes", self.key_id, self.secret)
        self.administer("bucket", "allow", "--read", "--write", BUCKET, "--key", self.key_id)
        self.wait_until(self.keys, "lists its bucket")

    def run(self):
        self.launch(PROGRAMS / "garage", "--config", self.directory / "garage.toml", "server")

    def administer(self, *words):
        return subprocess.run([PROGRAMS / "garage", "--config", self.directory / "garage.toml", *words], check=True,
                              capture_output=True, text=True).stdout
