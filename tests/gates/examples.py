"""examples.py ROOT: lists the lines of the manual that are unsafe to paste."""
import re
import sys
from pathlib import Path

FOLDERS = ("agent", "conf", "deploy", "state", "store")

CODE_BLOCK = re.compile(r"^```.*?^```", re.M | re.S)
# What a reader must not be given to paste.
BAD_LINES = {
    r"^> ": "has a prompt that the shell takes for a redirection",
    r" &$|\bkill %": "needs job control; use a second terminal",
    r">/dev/null|kvmirror (cutover|failover|refill) .*>": "hides its messages",
    r"kvmirror cutover .*--quiet": "changes the wait for the writers",
    r"^(?!test -s ).*openssl rand [^)]*>": "replaces a secret if it is repeated",
}


def paste_faults(text):
    for line in "\n".join(CODE_BLOCK.findall(text)).splitlines():
        for pattern, fault in BAD_LINES.items():
            if re.search(pattern, line):
                yield f"`{line}` {fault}"


def shipped_files(root):
    yield from root.glob("*.md")
    for folder in FOLDERS:
        yield from root.glob(f"{folder}/**/*.md")


def main(root):
    code = 0
    for path in sorted(shipped_files(root)):
        for fault in paste_faults(path.read_text(encoding="utf-8")):
            print(f"{path.relative_to(root)}: {fault}")
            code = 1
    return code


sys.exit(main(Path(sys.argv[1])))
