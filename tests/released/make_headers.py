#!/usr/bin/env python3
"""make_headers.py CHECKOUT >FOLDER/headers.inc

Lists the functions, constants and struct members of a release's installed
headers, for headers.c. Members after the comment "private" are left out.
"""
import json
import re
import subprocess
import sys
from pathlib import Path


def members(struct: dict, text: str) -> None:
    name = struct["name"]
    body = re.search(rf"^struct {name} {{.*?^}}", text, re.S | re.M)
    if body is None:
        return
    public = re.split(r"(?i)/\*[ -]*private", body[0])[0]
    code = re.sub(r"(?s)/\*.*?\*/", "", public)
    for field in struct.get("inner", []):
        if field["kind"] != "FieldDecl" or "name" not in field:
            continue
        kind = field["type"]["qualType"]
        if "(unnamed" not in kind and re.search(rf"\b{field['name']}\b", code):
            print(f"MEMBER({name}, {field['name']}, {kind});")


def main(root: Path) -> None:
    build = (root / "store/CMakeLists.txt").read_text()
    headers = re.findall(r"store/\S+\.h", build.split("set(KVSTORE_HEADERS")[1].split(")")[0])
    includes = "".join(f'#include "{header}"\n' for header in headers)
    text = "".join((root / header).read_text() for header in headers)
    tree = subprocess.check_output(
        ["clang", "-xc", "-", "-D_GNU_SOURCE", "-I.", "-fsyntax-only", "-Xclang", "-ast-dump=json"],
        input=includes, text=True, cwd=root)

    print(includes)
    for node in json.loads(tree)["inner"]:
        name = node.get("name")
        if node["kind"] == "FunctionDecl" and re.search(rf"^(\w[^(\n]*[ *])?{name}\(", text, re.M):
            print(f"FUNCTION({name}, {node['type']['qualType'].split(' __attribute__')[0]});")
        elif node["kind"] == "RecordDecl" and name:
            members(node, text)
        elif node["kind"] == "EnumDecl":
            for constant in node["inner"]:
                if re.match("KV_|STORE_|OPTION_", constant.get("name", "")):
                    print(f"CONSTANT({constant['name']});")


main(Path(sys.argv[1]))
