"""knots.py ROOT BUILD: measures how tangled the product is.

Prints each measure, and exits with 1 if one of them exceeds its bound in
ROOT/tests/gates/knots.bounds. BUILD is a build directory with the program built.

A circle is a set of files that all reach each other through the functions and
variables that they use, as the symbols of the object files show.
"""

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

PRODUCT = ("agent", "store", "state", "conf")
BOUNDS = "tests/gates/knots.bounds"

Graph = dict[str, set[str]]


def read_product(root: Path) -> dict[str, str]:
    """The text of each C file and header, by its path below the root."""
    return {
        str(path.relative_to(root)): path.read_text()
        for folder in PRODUCT
        for path in (root / folder).rglob("*.[ch]")
    }


def find_objects(root: Path, build: Path, sources: set[str]) -> dict[str, str]:
    """Maps an object file of each source to that source."""
    found: dict[Path, Path] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = entry["command"].split()
        path = Path(entry["directory"], words[words.index("-o") + 1])
        if path.exists():
            found.setdefault(Path(entry["file"]).resolve(), path)
    missing = sorted(s for s in sources if root / s not in found)
    if missing:
        sys.exit(f"{missing[0]} is not compiled in {build}: build kvmirror first")
    return {str(found[root / source]): source for source in sources}


def read_uses(objects: dict[str, str]) -> Graph:
    """For each source, the sources that define a symbol that it uses."""
    defined_in: dict[str, str] = {}
    wanted: Graph = defaultdict(set)
    symbols = subprocess.check_output(["nm", "-APg", *objects], text=True)
    for line in symbols.splitlines():
        path, _, rest = line.rpartition(": ")
        name, kind = rest.split()[:2]
        if kind == "U":
            wanted[objects[path]].add(name)
        else:
            defined_in[name] = objects[path]
    return {
        source: {defined_in[name] for name in wanted[source] if name in defined_in}
        for source in objects.values()
    }


def reachable(uses: Graph, start: str) -> set[str]:
    seen: set[str] = set()
    todo = [start]
    while todo:
        new = uses[todo.pop()] - seen
        seen |= new
        todo.extend(new)
    return seen


def find_circles(uses: Graph) -> set[frozenset[str]]:
    reaches = {source: reachable(uses, source) for source in uses}
    return {
        frozenset(other for other in reached if source in reaches[other])
        for source, reached in reaches.items()
        if source in reached
    }


def largest(circles: set[frozenset[str]], folder: str) -> list[str]:
    """The files of the largest circle that has a file in the folder."""
    touching = (sorted(c) for c in circles if any(f.startswith(folder) for f in c))
    return max(sorted(touching), key=len, default=[])


def read_bounds(root: Path) -> dict[str, int]:
    rows = (line.partition("#")[0].split() for line in (root / BOUNDS).open())
    return {row[0]: int(row[1]) for row in rows if row}


def main(root: Path, build: Path) -> int:
    texts = read_product(root)
    sources = {name for name in texts if name.endswith(".c")}
    circles = find_circles(read_uses(find_objects(root, build, sources)))
    files = {
        "circle": largest(circles, ""),
        "route_circle": largest(circles, "agent/route/"),
        "cutover_circle": largest(circles, "agent/cutover/"),
    }
    agent = "".join(t for name, t in texts.items() if name.startswith("agent/"))
    code = re.sub(r"/\*.*?\*/", "", agent, flags=re.S)
    measures = {name: len(circle) for name, circle in files.items()} | {
        "stage_assignments": len(re.findall(r"\b(?:r|route)->stage\s*=(?!=)", code)),
        "lines": sum(text.count("\n") for text in texts.values()),
    }

    bounds = read_bounds(root)
    faults = [f"{BOUNDS}: unknown measure {n}" for n in bounds if n not in measures]
    for name, value in measures.items():
        bound = bounds.get(name)
        print(f"{name}: {value}" + ("" if bound is None else f" (at most {bound})"))
        if bound is not None and value > bound:
            fault = f"{name} is {value}, which exceeds its bound of {bound}"
            faults.append("\n  ".join([fault, *files.get(name, [])]))
    for fault in faults:
        print(fault)
    return 1 if faults else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.exit(main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()))
