"""Three brokers with ACLs, a listener of each kind, their certificates and token servers; and the settings that
clients need for them."""
import contextlib
import dataclasses

from certificate_authority import CertificateAuthority
from cluster import Cluster, wait_for
from rights import EVERY_ACL, errors_in
from secured import PASSWORD_MECHANISMS, SaslClient, secure
from tokens import SigningKey, TokenServer, oauth_config

USER, PASSWORD = "alice", "secret-of-alice"
JAVA_SECURITY = "org.apache.kafka.common.security"
LIBRDKAFKA_NAMES = {
    "bootstrap": "bootstrap.servers", "protocol": "security.protocol", "ca": "ssl.ca.location",
    "certificate": "ssl.certificate.location", "key": "ssl.key.location", "mechanism": "sasl.mechanism",
    "user": "sasl.username", "password": "sasl.password", "token": "sasl.oauthbearer.config"}


@dataclasses.dataclass
class Login:
    """The way of a client into the cluster."""
    listener: str
    mechanism: str = ""
    user: str = USER
    password: str = PASSWORD
    token: str = "good"  # or "expired", "foreign"
    certificate: str = ""  # the client's: "good", "expired" or "foreign"


@dataclasses.dataclass
class Issuer:
    """A key of a token server whose tokens have a chosen lifetime and name their client."""
    key: SigningKey
    lifetime_s: int

    def jwk(self):
        return self.key.jwk()

    def token(self, user):
        return self.key.token(user, self.lifetime_s, client_id=user)


class SecuredCluster(contextlib.ExitStack):
    """Runs inside a `with`. config: more keys for the brokers."""

    def __init__(self, directory, **config):
        super().__init__()
        directory.mkdir()
        self.directory = directory
        self.authority, foreign = CertificateAuthority(directory / "own"), CertificateAuthority(directory / "foreign", "foreign")
        self.certificates = {"good": self.authority.issue(USER), "foreign": foreign.issue(USER),
                             "expired": self.authority.issue("late", f"CN={USER}", days=-1)}
        tls = self.authority.listener_keys()
        key = SigningKey()
        issuers = {"good": Issuer(key, 3600), "expired": Issuer(key, -3600), "foreign": Issuer(SigningKey(), 3600)}
        self.token_servers = {name: self.enter_context(TokenServer(issuer, clients={USER: PASSWORD}))
                              for name, issuer in issuers.items()}
        self.cluster = secure(
            Cluster(directory, authorization="true", **oauth_config(self.token_servers["good"].jwks_url), **config),
            plain={}, tls=tls, sasl={**tls, "sasl": [*PASSWORD_MECHANISMS, "OAUTHBEARER"]},
            mutual={**tls, "client_certificates": "required",
                    "principal_rules": "RULE:^CN=([a-z]+).*$/$1/"},
            expired=self.authority.listener_keys("expired", days=-1), foreign=foreign.listener_keys())
        self.callback(self.cluster.end)

    def start(self, acls, topics=()):
        """Returns when every broker knows the user, the topics and the ACLs."""
        self.cluster.start()
        with self.administrator(1) as admin:
            admin.set_password(USER, PASSWORD)
            assert not errors_in(admin.ask("create_topics", 5, timeout_ms=30000, topics=[
                {"name": name, "num_partitions": 1, "replication_factor": 3} for name in topics]))
            assert not errors_in(admin.ask("create_acls", 3, creations=acls))
        for number in self.cluster.brokers:
            wait_for(lambda number=number: self.count_acls(number) == len(acls), f"the ACLs at broker {number}")

    def administrator(self, number):
        return SaslClient(self.cluster.brokers[number].listener_ports["sasl"], self.authority.context()).log_in()

    def count_acls(self, number):
        with self.administrator(number) as admin:
            return sum(len(resource["acls"]) for resource in admin.ask("describe_acls", 3, **EVERY_ACL)["resources"])

    def settings(self, login):
        """Returns the settings under neutral names, for programs that translate them themselves."""
        addresses = [f"{broker.host}:{broker.listener_ports[login.listener]}"
                     for broker in self.cluster.brokers.values()]
        given = {"bootstrap": ",".join(addresses), "ca": self.authority.certificate,
                 "protocol": {"plain": "PLAINTEXT", "sasl": "SASL_SSL"}.get(login.listener, "SSL")}
        if login.certificate:
            issued = self.certificates[login.certificate]
            given.update(certificate=issued.certificate, key=issued.key)
        if login.mechanism == "OAUTHBEARER":
            given.update(mechanism=login.mechanism, token=self.token_servers[login.token].keys[0].token(USER))
        elif login.mechanism:
            given.update(mechanism=login.mechanism, user=login.user, password=login.password)
        return given

    def librdkafka_settings_without_oidc(self, login):
        return {LIBRDKAFKA_NAMES[key]: value for key, value in self.settings(login).items()}

    def librdkafka_settings(self, login):
        settings = self.librdkafka_settings_without_oidc(login)
        if settings.pop(LIBRDKAFKA_NAMES["token"], None):
            settings |= {"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.client.id": USER,
                         "sasl.oauthbearer.client.secret": PASSWORD,
                         "sasl.oauthbearer.token.endpoint.url": self.token_servers[login.token].token_url}
        return settings

    def java_settings(self, login):
        given = self.settings(login)
        settings = {"bootstrap.servers": given["bootstrap"], "security.protocol": given["protocol"],
                    "ssl.truststore.type": "PEM", "ssl.truststore.location": given["ca"]}
        if login.certificate:
            store = self.directory / f"{login.certificate}.keystore.pem"
            store.write_text(given["key"].read_text() + given["certificate"].read_text())
            settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
        if not login.mechanism:
            return settings
        module = "plain.Plain" if login.mechanism == "PLAIN" else "scram.Scram"
        proof = f'username="{login.user}" password="{login.password}"'
        if "token" in given:
            module, proof = "oauthbearer.OAuthBearer", f'clientId="{USER}" clientSecret="{PASSWORD}"'
            settings |= {
                "sasl.oauthbearer.token.endpoint.url": self.token_servers[login.token].token_url,
                "sasl.login.callback.handler.class": f"{JAVA_SECURITY}.{module}LoginCallbackHandler"}
        return settings | {"sasl.mechanism": login.mechanism,
                           "sasl.jaas.config": f"{JAVA_SECURITY}.{module}LoginModule required {proof};"}

    def java_environment(self):
        """Java's client asks only token servers that a system property allows."""
        urls = ",".join(server.token_url for server in self.token_servers.values())
        return {"JAVA_TOOL_OPTIONS": f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={urls}"}


def write_settings(path, settings):
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path
