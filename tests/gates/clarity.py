"""clarity.py ROOT: finds expressions in the product that are too dense to read.

Prints each statement that nests ?: or that mixes && and || in five or more
terms, and exits with 1 if there is any. A statement is the text between two
semicolons or braces, so the fields of an initializer count together.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

PRODUCT = ("agent", "store", "state", "conf")
MAX_MIXED_TERMS = 4

COMMENT_OR_LITERAL = re.compile(
    r"""
      /\* .*? \*/
    | // [^\n]*
    | " (?: \\. | [^"\\] )* "
    | ' (?: \\. | [^'\\] )* '
    """,
    re.DOTALL | re.VERBOSE,
)
STATEMENT = re.compile(r"[^;{}\s][^;{}]*")


def nests_conditionals(statement: str) -> bool:
    """Is there a ?: in a branch of another one?"""
    # For each open bracket: has its current expression had a question mark?
    in_branch = [False]
    for char in statement:
        if char == "?":
            if any(in_branch):
                return True
            in_branch[-1] = True
        elif char == ",":
            in_branch[-1] = False
        elif char in "([":
            in_branch.append(False)
        elif char in ")]":
            # The last clause of a `for` closes a bracket that it did not open.
            in_branch = in_branch[:-1] or [False]
    return False


def mixes_too_many_terms(statement: str) -> bool:
    ands, ors = statement.count("&&"), statement.count("||")
    return ands > 0 and ors > 0 and ands + ors + 1 > MAX_MIXED_TERMS


RULES = (
    (nests_conditionals, "nested ?:; write an if for each case"),
    (mixes_too_many_terms, "long condition that mixes && and ||; name a part of it"),
)


def find_faults(source: str) -> Iterator[tuple[int, str]]:
    """The line and the message of each fault in the text of a C file."""
    code = COMMENT_OR_LITERAL.sub(lambda m: " " + "\n" * m[0].count("\n"), source)
    for statement in STATEMENT.finditer(code):
        for is_broken_by, message in RULES:
            if is_broken_by(statement[0]):
                yield code.count("\n", 0, statement.start()) + 1, message


def main(root: Path) -> int:
    status = 0
    for folder in PRODUCT:
        for path in sorted((root / folder).rglob("*.[ch]")):
            for line, message in find_faults(path.read_text(encoding="utf-8")):
                print(f"{path.relative_to(root)}:{line}: {message}")
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
