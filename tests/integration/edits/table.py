"""The edits. Each one is made and undone, for each of its backends, sides and modes (see apply.py).

Every setting of a route and every option of a URI needs a row in EDITS, or a reason in OTHER_DATA.
"""
import dataclasses

SERVERS = "etcd zookeeper consul"
RUN = "restart reload"
USUAL = RUN + " sync nightly"
ALL = USUAL + " ha pair switched"

# What becomes of the ledger.
KEPT = "kept"
RECOGNIZED = "recognized"  # kept, except by a sync without --state, which looks for its file by address
ANEW = "anew"  # left behind with a warning; sync refuses to use the same state file


@dataclasses.dataclass
class Edit:
    backends: str
    uris: tuple = ("", "")  # before and after: a template (see stores.py), or only its options
    settings: tuple = ({}, {})  # before and after
    ledger: str = KEPT
    modes: str = USUAL
    sides: str = "source target"  # where the backend is; "both": at both ends


def uri(backends, before, after, **rest):
    return Edit(backends, uris=(before, after), **rest)


def options(backends, *queries, **rest):
    return [uri(backends, "", "?" + query, **rest) for query in queries]


def setting(name, *values, backends=SERVERS, sides="source", given=None, **rest):
    before = given or {}
    return [Edit(backends, settings=(before, before | {name: value}), sides=sides, **rest) for value in values]


FRONT = "{scheme}://{front}/{tree}"
TLS = "{scheme}s://{tls}/{tree}?ca=certs/ca.pem"
TWO_SERVERS = "{scheme}://{plain},{front}/{tree}"
LOGIN = "user=joe&password=env:SECRET"
EVERYWHERE = {"modes": ALL, "sides": "source target both"}

EDITS = [
    # Addresses.
    uri(SERVERS, FRONT, "{scheme}s://{front}/{tree}?ca=certs/ca.pem", **EVERYWHERE),
    uri(SERVERS, "", TLS, ledger=RECOGNIZED, **EVERYWHERE),
    uri("consul", "", "?dc=dc1", ledger=RECOGNIZED, **EVERYWHERE),
    uri("consul", "", TLS + "&dc=dc1", ledger=RECOGNIZED, **EVERYWHERE),
    uri("consul", FRONT, FRONT + "?namespace=default", ledger=RECOGNIZED, modes=ALL),
    uri("consul", FRONT, FRONT + "?partition=default", ledger=RECOGNIZED, modes=ALL),
    uri("consul", FRONT, FRONT + "?base_path=/consul", ledger=RECOGNIZED, modes=ALL),
    uri("consul", FRONT + "?dc=dc1&base_path=/consul", FRONT + "?base_path=/consul&dc=dc1", modes=ALL),
    uri("consul", TWO_SERVERS, TWO_SERVERS + "?dc=dc1", ledger=RECOGNIZED),
    uri(SERVERS, "", FRONT, ledger=RECOGNIZED),
    uri(SERVERS, "", TWO_SERVERS),
    uri(SERVERS, TWO_SERVERS, "{scheme}://{front},{plain}/{tree}"),
    uri(SERVERS, "", "{scheme}://{localhost}/{tree}"),
    uri("sqlite dir", "", "{scheme}:{here}/{path}?prefix=/p"),
    uri("file", "", "{scheme}:{here}/{path}?prefix=/p", sides="source"),

    # Other spellings of the prefix.
    uri(SERVERS, "", "{scheme}://{plain}/{tree}/"),
    uri(SERVERS, "", "{scheme}://{plain}?prefix=/{tree}"),
    uri("etcd", "", "{scheme}://{plain}?raw_prefix=/{tree}/", ledger=ANEW),
    # A sync without --state takes this for another job, and does not warn.
    uri("file", "", "{scheme}:{path}?raw_prefix=/p/", ledger=ANEW, sides="source", modes=RUN + " sync"),

    # Other options of a URI.
    uri(SERVERS, TLS, TLS + "&cert=certs/client.pem&key=certs/client.key"),
    uri(SERVERS, TLS, TLS + "&server_name=localhost"),
    uri(SERVERS, TLS, "{scheme}s://{tls}/{tree}?insecure_skip_verify=yes"),
    *options(SERVERS, "timeout_ms=30s"),
    *options("etcd", "max_txn_ops=64", LOGIN),
    *options("consul", "txn_max_bytes=262144", "token=env:SECRET", LOGIN),
    *options("zookeeper", "data=leaves", "data=nonempty", "ephemerals=skip", "inherit_acls=yes", "reader=general", "reader=fast",
             "digest=env:DIGEST", f"sasl=digest-md5&{LOGIN}&sasl_server=zookeeper/zk-sasl-md5", "session_timeout_ms=20s",
             "jute_maxbuffer=500000", "max_session_bytes=0"),
    *options("zookeeper", "acls=copy", "acls=open", sides="both"),
    *options("etcd consul", "acls=open", sides="target"),
    *options("sqlite", "log=5000", "busy_timeout=20s", "poll=2s", "mode=0640", "attributes=drop"),
    *options("sqlite", "history=1d", "attributes=keep", sides="target"),
    *options("dir", "mode=0640", "quiet=100", "poll=2s", "wait=0"),
    *options("dir", "trim=yes", "strip=txt", "expand=yaml", "expand=yaml&lists=numbered", "hidden=skip", sides="source"),
    *options("dir", "ignored=copy", sides="source"),
    *options("file", "format=json", "lists=numbered", "quiet=100", "wait=0", sides="source"),

    # Settings of a route.
    *setting("name", "renamed", ledger=ANEW, modes=RUN),
    uri(SERVERS, "", TLS, settings=({}, {"name": "renamed"}), ledger=ANEW, modes=RUN, sides="source target both"),
    uri("etcd", "", FRONT, settings=({}, {"name": "renamed"}), ledger=ANEW, modes=RUN, sides="target"),
    *setting("escape", "percent", ledger=ANEW, backends="zookeeper", sides="target"),
    *setting("conflict", "target-wins", "stop"),
    *setting("delete", "never", "all"),
    *setting("drift", "keep"),
    *setting("rollback", "follow"),
    *setting("leases", "skip"),
    *setting("leases", "keep", modes=RUN),
    *setting("lease_ttl", "90s", given={"leases": "keep"}, modes=RUN),
    *setting("prefix_value", "copy"),
    *setting("counters", "keep", "all", "drop", backends="zookeeper", sides="both"),
    *setting("include", "/*"),
    *setting("exclude", "/tmp/**"),
    *setting("max_delete", "10"),
    *setting("allow_empty", "yes"),
    *setting("max_writes", "1000"),
    *setting("max_bytes", "2M"),
    *setting("limit", "all", given={"max_writes": "1000"}),
    *setting("keep_replaced", "1d", "off"),
    *setting("meta_prefix", "/.meta"),
    *setting("prefer", "source", "target", modes="pair"),
    *setting("cut", "no", modes=RUN),
    *setting("verify", "24h", {"every": "12h", "rate": "500", "repair": "yes"}, modes=RUN),
]

OTHER_DATA = {
    "etcd at": "shows the past",
    "sqlite at": "shows the past",
    "file at": "shows the past",
}
