# SPDX-License-Identifier: Apache-2.0
"""A real OpenLDAP server on loopback, with TLS, a service account, and the attributes by which Active
Directory describes users. Like Active Directory, it takes a DN without a password as an anonymous bind."""

import base64
import subprocess
from pathlib import Path

from pantera import free_port, wait_until

BASE = "dc=example,dc=org"
PEOPLE, GROUPS = f"ou=people,{BASE}", f"ou=groups,{BASE}"
ROOT_DN, SERVICE_DN = f"cn=root,{BASE}", f"cn=service,{BASE}"
SERVICE_PASSWORD = "the-password-of-the-service"
PASSWORD = "in-the-directory-1"

CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/nis.schema
attributetype ( 1.2.840.113556.1.4.221 NAME 'sAMAccountName' SUP name )
attributetype ( 1.2.840.113556.1.4.782 NAME 'objectCategory' SUP name )
attributetype ( 1.2.840.113556.1.4.2 NAME 'objectGUID' EQUALITY octetStringMatch
  SYNTAX 1.3.6.1.4.1.1466.115.121.1.40 )
attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' EQUALITY integerMatch
  SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )
attributetype ( 1.2.840.113556.1.4.159 NAME 'accountExpires' SUP name )
attributetype ( 1.2.840.113556.1.4.1853 NAME 'msDS-UserAccountDisabled' SUP name )
attributetype ( 2.16.840.1.113730.3.1.610 NAME 'nsAccountLock' SUP name )
attributetype ( 2.16.840.1.113719.1.301.4.6.1 NAME 'krbPrincipalExpiration' SUP name )
objectclass ( 1.2.840.113556.1.5.9 NAME 'user' AUXILIARY
  MAY ( sAMAccountName $ objectCategory $ objectGUID $ userAccountControl ) )
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
moduleload ppolicy
allow bind_anon_dn
sizelimit size.soft=500 size.hard=500 size.prtotal=unlimited
TLSCertificateFile {folder}/server.crt
TLSCertificateKeyFile {folder}/server.key
TLSCACertificateFile {folder}/server.crt
{more}
database mdb
suffix "{base}"
rootdn "{root}"
rootpw root
directory {folder}
dbnosync
maxsize 33554432
overlay memberof
overlay ppolicy
access to attrs=userPassword by anonymous auth
access to * by dn.exact="{service}" read by anonymous auth
"""


def certificate(folder, name, address="127.0.0.1"):
    """Makes NAME.crt and NAME.key for the address. The certificate is its own authority."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        + ["-subj", f"/CN={name}", "-addext", f"subjectAltName=IP:{address}"]
        + ["-keyout", f"{name}.key", "-out", f"{name}.crt"],
        cwd=folder,
        check=True,
        capture_output=True,
    )
    return f"{folder}/{name}.crt"


def ldif(dn, change, attributes):
    def line(name, value):
        return f"{name}:: {base64.b64encode(value if isinstance(value, bytes) else value.encode()).decode()}"

    lines = [line("dn", dn), *change]
    for name, values in attributes.items():
        lines += [line(name, value) for value in (values if isinstance(values, list) else [values])]
    return "\n".join(lines) + "\n\n"


def group_dn(name):
    return f"cn={name},{GROUPS}"


class Slapd:
    def __init__(self, folder, more=""):
        self.folder = Path(folder)
        self.port, self.tls_port = free_port(), free_port()
        self.url, self.tls_url = f"ldap://127.0.0.1:{self.port}", f"ldaps://127.0.0.1:{self.tls_port}"
        self.ca_file = certificate(self.folder, "server")
        text = CONFIG.format(folder=folder, base=BASE, root=ROOT_DN, service=SERVICE_DN, more=more)
        (self.folder / "slapd.conf").write_text(text)
        self.start()
        self.add(BASE, objectClass=["dcObject", "organization"], o="example")
        self.add(PEOPLE, objectClass="organizationalUnit")
        self.add(GROUPS, objectClass="organizationalUnit")
        self.add(SERVICE_DN, objectClass="person", sn="service", userPassword=SERVICE_PASSWORD)

    def start(self):
        # 127.0.0.2 is the same server under a name that its certificate lacks.
        urls = f"{self.url} {self.tls_url} ldaps://127.0.0.2:{self.tls_port}"
        with (self.folder / "log").open("wb") as log:
            command = ["/usr/sbin/slapd", "-f", self.folder / "slapd.conf", "-h", urls, "-d", "stats"]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until("slapd", lambda: "slapd starting" in self.log() or self.process.poll() is not None)
        assert self.process.poll() is None, self.log()
        wait_until("slapd listens", lambda: self.tool("ldapwhoami").returncode == 0)

    def stop(self):
        self.process.terminate()
        self.process.wait(30)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def binds(self, dn):
        """How often somebody has tried to bind as `dn` since the start."""
        return self.log().count(f'BIND dn="{dn}" method=')

    def tool(self, name, text=""):
        command = [name, "-x", "-H", self.url, "-D", ROOT_DN, "-w", "root"]
        return subprocess.run(command, input=text, text=True, capture_output=True, check=False)

    def change(self, text):
        done = self.tool("ldapmodify", text)
        assert done.returncode == 0, done.stderr

    def add(self, dn, **attributes):
        self.change(ldif(dn, ["changetype: add"], attributes))
        return dn

    def replace(self, dn, name, values):
        self.change(ldif(dn, ["changetype: modify", f"replace: {name}"], {name: values}))

    def delete(self, dn):
        self.change(ldif(dn, ["changetype: delete"], {}))

    def person(self, name, dn=None, **more):
        attributes = {"objectClass": "inetOrgPerson", "uid": name, "cn": name, "sn": "x"}
        return self.add(dn or f"uid={name},{PEOPLE}", **attributes | {"userPassword": PASSWORD} | more)

    def group(self, name, *members):
        return self.add(group_dn(name), objectClass="groupOfNames", member=list(members))

    def config(self, **more):
        """Settings of the provider, with StartTLS. An underscore in a key stands for a hyphen."""
        return {
            "url": self.url,
            "ca-file": self.ca_file,
            "bind-dn": SERVICE_DN,
            "bind-password": SERVICE_PASSWORD,
            "user-base": PEOPLE,
        } | {key.replace("_", "-"): value for key, value in more.items()}
