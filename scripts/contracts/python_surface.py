"""Prints the public names and signatures of the Python SDK, in the format of surface.ts.

It reads the source and imports nothing, so every version of Python prints the same.
"""

import ast
import re
from functools import cache
from pathlib import Path

PACKAGE = Path(__file__).parents[2] / "python/src/batonq"
ENTRIES = ("", "django", "outbox", "testing")
# Members that name these connect parts of the SDK, although they have no underscore.
INTERNAL = re.compile(r"\b(Api|Remote\w*|Signature|Replay|Activation|Host|Chunks|Step)\b")
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)

reached = {}


@cache
def statements(file):
    """Those at the top level, and under `if TYPE_CHECKING`."""
    body = ast.parse(file.read_text("utf-8")).body
    return [one for node in body for one in (node.body if isinstance(node, ast.If) else [node])]


def name_of(node):
    target = node.targets[0] if isinstance(node, ast.Assign) else getattr(node, "target", None)
    return ast.unparse(target) if target else getattr(node, "name", "")


def resolve(file, name):
    """Returns the file that defines a name, and its definitions: several for overloads."""
    for node in statements(file):
        if isinstance(node, ast.ImportFrom) and node.level:
            for alias in node.names:
                if name == (alias.asname or alias.name):
                    path = file.parents[node.level - 1].joinpath(*(node.module or "").split("."))
                    source = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
                    return resolve(source, alias.name)
    return file, [node for node in statements(file) if name_of(node) == name]


def type_of(file, annotation):
    """Returns its text, and notes the classes that it names."""
    text = ast.unparse(annotation).replace("'", "") if annotation else "Any"
    for name in re.findall(r"(?<![.\w])[A-Z]\w+", text):
        source, nodes = resolve(file, name)
        if nodes and isinstance(nodes[0], ast.ClassDef) and name != "Store":
            reached.setdefault(name, (source, nodes))
    return text


def line(depth, name, *facts):
    print("  " * depth + " · ".join([name, *filter(None, facts)]))


def describe(depth, file, node):
    if isinstance(node, ast.ClassDef):
        line(
            depth,
            node.name,
            *(
                f"is {base}"
                for base in map(ast.unparse, node.bases)
                if "Error" in base and base[0] != "_"
            ),
        )
        describe_members(depth + 1, file, node)
    elif isinstance(node, FUNCTIONS):
        describe_function(depth, file, node)
    else:
        line(depth, name_of(node), type_of(file, getattr(node, "annotation", node.value)))


def describe_members(depth, file, kind, overridden=frozenset()):
    for node in kind.body:
        name = name_of(node)
        if not re.fullmatch(r"[a-z]\w*|__(init|call|a?enter|await)__", name):
            continue
        if isinstance(node, FUNCTIONS) and name not in overridden:
            describe_function(depth, file, node)
        for field in ast.walk(node) if name == "__init__" else [node]:
            is_public = field is node or re.fullmatch(r"self\.[a-z]\w*", name_of(field) or "")
            if is_public and isinstance(field, ast.Assign | ast.AnnAssign):
                describe_field(depth, file, field)
    for base in kind.bases:
        source, nodes = resolve(file, ast.unparse(base).partition("[")[0])
        for node in nodes:
            describe_members(depth, source, node, overridden | set(map(name_of, kind.body)))


def describe_field(depth, file, node):
    if not INTERNAL.search(ast.unparse(node)):
        kind = type_of(file, node.annotation) if isinstance(node, ast.AnnAssign) else ""
        # The snapshot of the REST API has the bounds, and lets them grow.
        plain = re.sub(r"Annotated\[(.*), -?\d+, \d+\]", r"\1", kind)
        plain = re.sub(r"^Required\[(.*)\]", r"\1", plain)
        name = name_of(node).removeprefix("self.")
        line(depth, name, plain, kind.startswith("Required[") and "!required")


def describe_function(depth, file, node):
    given = node.args
    if INTERNAL.search(ast.unparse(given)):
        return
    line(
        depth,
        node.name,
        f"returns {type_of(file, node.returns)}",
        "async" if isinstance(node, ast.AsyncFunctionDef) else "sync",
        any("property" in ast.unparse(one) for one in node.decorator_list) and "property",
    )
    ordered = [one for one in given.posonlyargs + given.args if one.arg != "self"]
    defaults = [None] * (len(ordered) - len(given.defaults)) + given.defaults + given.kw_defaults
    for index, (one, default) in enumerate(zip(ordered + given.kwonlyargs, defaults, strict=True)):
        position = f"({index + 1})" if one in ordered else None
        names = [position] if one in given.posonlyargs else [one.arg, position]
        need = f"default {ast.unparse(default)}" if default else "!required"
        line(depth + 1, *names, type_of(file, one.annotation), need)
    for stars, rest in (("*", given.vararg), ("**", given.kwarg)):
        if rest:
            line(depth + 1, stars, type_of(file, rest.annotation))


def main():
    described = set()
    for entry in ENTRIES:
        line(0, f"batonq.{entry}".rstrip("."))
        file = PACKAGE / entry / "__init__.py"
        imports = [one for one in statements(file) if isinstance(one, ast.ImportFrom) and one.level]
        for name in (alias.name for one in imports for alias in one.names):
            described.add(name)
            source, nodes = resolve(file, name)
            for node in nodes:
                describe(1, source, node)
    line(0, "types that these name")
    while waiting := reached.keys() - described:
        described.add(min(waiting))
        source, [node] = reached[min(waiting)]
        describe(1, source, node)


if __name__ == "__main__":
    main()
