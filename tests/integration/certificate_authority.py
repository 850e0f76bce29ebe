"""A certificate authority for tests. A second CertificateAuthority signs the foreign certificates."""
import dataclasses
import datetime
import ipaddress
import pathlib
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

BOTH_USAGES = (x509.ExtendedKeyUsageOID.SERVER_AUTH, x509.ExtendedKeyUsageOID.CLIENT_AUTH)
SIGNS = x509.KeyUsage(key_cert_sign=True, crl_sign=True, digital_signature=False, content_commitment=False, key_encipherment=False,
                      data_encipherment=False, key_agreement=False, encipher_only=False, decipher_only=False)


@dataclasses.dataclass
class Issued:
    certificate: pathlib.Path
    key: pathlib.Path
    serial: int


def in_days(days):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)


def alternative_name(text):
    try:
        return x509.IPAddress(ipaddress.ip_address(text))
    except ValueError:
        return x509.UniformResourceIdentifier(text) if "://" in text else x509.DNSName(text)


def replace_file(path, content):
    """Writes a private file so that a broker never sees a part of it."""
    fresh = path.with_name(path.name + ".new")
    fresh.touch(mode=0o600)
    fresh.write_bytes(content)
    fresh.replace(path)
    return path


class CertificateAuthority:
    """self.certificate is the path of its own certificate. With a parent, the authority is an intermediate one."""

    def __init__(self, directory, name="authority", parent=None):
        self.directory = pathlib.Path(directory)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.subject = x509.Name.from_rfc4514_string(f"CN={name}")
        own = (parent or self).sign(self.subject, self.key, (-30, 3650), [x509.BasicConstraints(True, None), SIGNS])
        self.serial = own.serial_number
        self.pem = own.public_bytes(Encoding.PEM)
        self.certificate = replace_file(self.directory / f"{name}.pem", self.pem)

    def sign(self, subject, key, days, extensions):
        builder = (x509.CertificateBuilder().subject_name(subject).issuer_name(self.subject)
                   .public_key(key.public_key()).serial_number(x509.random_serial_number())
                   .not_valid_before(in_days(days[0])).not_valid_after(in_days(days[1])))
        identifiers = [x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
                       x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key())]  # Python 3.13 demands them
        for extension in extensions + identifiers:
            builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
        return builder.sign(self.key, hashes.SHA256())

    def issue(self, name, subject=None, hosts=("127.0.0.1", "localhost"), days=365, first_day=-10, usages=BOTH_USAGES):
        """Writes name.pem and name.key. subject: "CN=ann,O=Example"; hosts: also URIs; days=-1: expired."""
        key = ec.generate_private_key(ec.SECP256R1())
        signed = self.sign(x509.Name.from_rfc4514_string(subject or f"CN={name}"), key, (first_day, days),
                           [x509.SubjectAlternativeName(map(alternative_name, hosts)), x509.ExtendedKeyUsage(usages)])
        secret = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        return Issued(replace_file(self.directory / f"{name}.pem", signed.public_bytes(Encoding.PEM)),
                      replace_file(self.directory / f"{name}.key", secret), signed.serial_number)

    def revocation_list(self, issued, days=1, first_day=-5):
        entry = x509.RevokedCertificateBuilder().serial_number(issued.serial).revocation_date(in_days(-5)).build()
        revoked = (x509.CertificateRevocationListBuilder().issuer_name(self.subject).last_update(in_days(first_day))
                   .next_update(in_days(days)).add_revoked_certificate(entry).sign(self.key, hashes.SHA256()))
        return revoked.public_bytes(Encoding.PEM)

    def revoke(self, issued, days=1):
        """Puts a revocation list, valid for so many days, behind the authority's certificate."""
        replace_file(self.certificate, self.pem + self.revocation_list(issued, days))

    def listener_keys(self, name="server", **wishes):
        """Issues a certificate and returns the keys of a listener that uses it."""
        issued = self.issue(name, **wishes)
        return {"tls_certificate": issued.certificate, "tls_key": issued.key, "tls_ca": self.certificate}

    def context(self, issued=None):
        """Returns the context of a client that trusts this authority and shows the issued certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(cadata=self.pem.decode())
        if issued:
            context.load_cert_chain(issued.certificate, issued.key)
        return context
