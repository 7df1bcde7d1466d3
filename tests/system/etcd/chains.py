"""Generates chains of client certificates, and compares which of them two servers admit.

usage: chains.py make COUNT               writes them to the current directory, with ca.pem and crl.der
       chains.py compare OURS ETCD [OLD]  takes ports, and prints the differences. OLD is an earlier release
"""
import datetime
import http.client
import json
import random
import ssl
import sys
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage, NameOID

PEM = serialization.Encoding.PEM
NOW, DAY = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(days=1)
QUIRKS = ["same_name", "no_ids", "wrong_id", "wrong_serial", "two_cns", "constrained", "ed25519", "any_usage",
          "expired_twin", "server_twin", "rekeyed_twin"]
FLAWS = ["expired", "early", "forged", "revoked", "weak", "server", "no_ca", "no_signing", "length_0", "foreign_host",
         "unknown_extension", "missing"]
WEAK_KEYS = [rsa.generate_private_key(65537, 1024) for _ in range(4)]
revoked = []


def new_key():
    return ec.generate_private_key(ec.SECP256R1())


def extensions(traits, is_ca, key, issuer, issuer_key):
    is_ca = is_ca and "no_ca" not in traits
    yield x509.BasicConstraints(is_ca, 0 if is_ca and "length_0" in traits else None), True
    yield x509.KeyUsage(True, *[False] * 4, is_ca and "no_signing" not in traits, *[False] * 3), True
    if "no_ids" not in traits:
        yield x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False
        key_id = b"x" if "wrong_id" in traits else x509.SubjectKeyIdentifier.from_public_key(issuer_key.public_key()).digest
        serial = ([x509.DirectoryName(issuer)], 1) if "wrong_serial" in traits else (None, None)
        yield x509.AuthorityKeyIdentifier(key_id, *serial), False
    if traits & {"server", "any_usage"}:
        yield x509.ExtendedKeyUsage([Usage.SERVER_AUTH if "server" in traits else Usage.ANY_EXTENDED_KEY_USAGE]), False
    if is_ca and "constrained" in traits:
        yield x509.NameConstraints([x509.DNSName("example.org")], None), True
    if not is_ca and "foreign_host" in traits:
        yield x509.SubjectAlternativeName([x509.DNSName("example.com")]), False
    if "unknown_extension" in traits:
        yield x509.UnrecognizedExtension(x509.ObjectIdentifier("1.2.3.4"), b"\x05\x00"), True


def issue(traits, is_ca, name, key, issuer, issuer_key):
    start = NOW + DAY * (-3 if "expired" in traits else 1 if "early" in traits else -1)
    serial = x509.random_serial_number()
    builder = x509.CertificateBuilder().issuer_name(issuer).subject_name(name).public_key(key.public_key())
    builder = builder.serial_number(serial).not_valid_before(start).not_valid_after(start + 2 * DAY)
    for extension in extensions(traits, is_ca, key, issuer, issuer_key):
        builder = builder.add_extension(*extension)
    if "revoked" in traits:
        revoked.append(x509.RevokedCertificateBuilder(serial, NOW).build())
    signer = new_key() if "forged" in traits else issuer_key
    return builder.sign(signer, None if isinstance(signer, ed25519.Ed25519PrivateKey) else hashes.SHA256()).public_bytes(PEM)


def make_chain(number, levels, draw):
    """`levels` has the traits of each certificate from the root down. Returns the certificates to trust."""
    issuer, made = None, []
    for depth, traits in enumerate(map(set, levels)):
        is_ca = depth < len(levels) - 1
        names = ["first"] * ("two_cns" in traits) + [f"{number}-{depth}" if is_ca else "john.doe"]
        name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, each) for each in names])
        name = issuer[0] if issuer and "same_name" in traits else name
        key = WEAK_KEYS[depth] if "weak" in traits else ed25519.Ed25519PrivateKey.generate() if "ed25519" in traits else new_key()
        copies = [] if is_ca and "missing" in traits else [(traits, key)]
        copies += [(traits | {kind}, new_key() if kind == "rekeyed" else key)
                   for kind in ("expired", "server", "rekeyed") if is_ca and kind + "_twin" in traits]
        draw.shuffle(copies)
        made.append(b"".join(issue(each, is_ca, name, own, *(issuer or (name, own))) for each, own in copies))
        issuer = name, key
    sent = made[draw.randrange(2):-1]
    draw.shuffle(sent)
    private = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    Path(f"{number}.pem").write_bytes(made[-1] + b"".join(sent) + private)
    return made[0]


def make(count):
    draw = random.Random(1)
    cases = [[[], ["two_cns"]]]
    while len(cases) < count:
        cases.append([draw.sample(QUIRKS, draw.randrange(4)) for _ in range(draw.randint(2, 4))])
        if draw.randrange(3):
            draw.choice(cases[-1]).append(draw.choice(FLAWS))
    Path("cases.json").write_text(json.dumps(cases))
    Path("ca.pem").write_bytes(b"".join(make_chain(*case, draw) for case in enumerate(cases)))
    crl = x509.CertificateRevocationListBuilder(x509.Name([]), NOW, NOW + DAY, [], revoked).sign(new_key(), hashes.SHA256())
    Path("crl.der").write_bytes(crl.public_bytes(serialization.Encoding.DER))


def admits(port, number):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.load_cert_chain(f"{number}.pem")
    connection = http.client.HTTPSConnection("127.0.0.1", int(port), timeout=30, context=context)
    try:
        connection.request("GET", "/version")
        return connection.getresponse().status == 200
    except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
        return False
    finally:
        connection.close()


def compare(ports):
    counts = [0] * len(ports)
    for number, levels in enumerate(json.loads(Path("cases.json").read_text())):
        ours, etcd, *old = verdicts = [admits(port, number) for port in ports]
        counts = [sum(pair) for pair in zip(counts, verdicts)]
        traits = set().union(*levels)
        # OpenSSL does not count a CA that is named like its issuer towards a path length.
        may_pass = old[0] if old else ours and {"length_0", "same_name"} <= traits
        if ours != ((etcd and "weak" not in traits) or may_pass):
            print(number, verdicts, levels)
    print("admitted:", *counts)


if sys.argv[1] == "make":
    make(int(sys.argv[2]))
else:
    compare(sys.argv[2:])
