"""examples.py ROOT: lists the shipped examples that are unsafe in an emergency.

It reads text instead of YAML, because routes also appear in comments and in
the manual.
"""
import re
import sys
from pathlib import Path

FOLDERS = ("agent", "conf", "deploy", "state", "store")
SUFFIXES = (".md", ".yaml", ".yml", ".sh", ".txt")
# Of those, the ones whose agent has a persistent disk.
PERSISTENT = (
    "deploy/docs/between-datacenters.md",
    "deploy/docs/reference/disaster-recovery.md",
    "deploy/docs/reference/packages.md",
    "deploy/docs/reference/systemd.md",
    "deploy/helm/kvmirror/values.yaml",
    "deploy/kubernetes/overlays/production/",
)

# A list item, with the lines below it that are indented further or empty.
ITEM = re.compile(r"^([ #>]*)- (.*\n(?:\1 .*\n|\n)*)", re.M)
SOURCE = re.compile(r"(?:^|[{,]) *source: (\S+)", re.M)

CODE_BLOCK = re.compile(r"^```.*?^```", re.M | re.S)
# What a reader must not be given to paste.
BAD_LINES = {
    r"^> ": "has a prompt that the shell takes for a redirection",
    r" &$|\bkill %": "needs job control; use a second terminal",
    r">/dev/null|kvmirror (cutover|failover|refill) .*>": "hides its messages",
    r"kvmirror cutover .*--quiet": "changes the wait for the writers",
    r"^(?!test -s ).*openssl rand [^)]*>": "replaces a secret if it is repeated",
}


def can_go_back(source):
    return not source.lstrip("'\"").startswith(("dir:", "file:"))


def route_faults(text, is_persistent):
    for item in ITEM.finditer(text):
        margin, body = item.groups()
        settings = re.sub("#.*", "", body.replace("\n" + margin, "\n"))
        source = SOURCE.search(settings)
        if not source or not can_go_back(source[1]):
            continue
        is_backup = "target: sqlite:" in settings
        if is_persistent and not is_backup and "rollback: strict" not in settings:
            yield f"the route from {source[1]} lacks `rollback: strict`"


def paste_faults(text):
    for line in "\n".join(CODE_BLOCK.findall(text)).splitlines():
        for pattern, fault in BAD_LINES.items():
            if re.search(pattern, line):
                yield f"`{line}` {fault}"


def shipped_files(root):
    yield from root.glob("*.md")
    for folder in FOLDERS:
        for suffix in SUFFIXES:
            yield from root.glob(f"{folder}/**/*{suffix}")


def main(root):
    code = 0
    for path in sorted(shipped_files(root)):
        text = path.read_text(encoding="utf-8")
        is_persistent = str(path.relative_to(root)).startswith(PERSISTENT)
        faults = list(route_faults(text, is_persistent))
        if path.suffix == ".md":
            faults += paste_faults(text)
        for fault in faults:
            print(f"{path.relative_to(root)}: {fault}")
            code = 1
    return code


sys.exit(main(Path(sys.argv[1])))
