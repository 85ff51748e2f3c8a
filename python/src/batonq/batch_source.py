"""Detects from its source code that a batch handler never calls `succeed` or `fail`."""

import ast
import inspect
from functools import lru_cache
from textwrap import dedent
from types import CodeType

_UNREADABLE = {"succeed", "fail", "locals", "vars", "eval", "exec", "f_locals"}


def gives_no_outcome(handler: object) -> bool:
    """Whether the handler provably only reads its list and the items in it. False if in doubt."""
    # Pass the code object: `getsource(handler)` would skip a decorator that gives the outcomes.
    return inspect.isfunction(handler) and _only_reads(handler.__code__)


@lru_cache(maxsize=1_000)
def _only_reads(code: CodeType) -> bool:
    try:
        source = inspect.getsource(code)
        [function] = ast.parse(dedent(source)).body
    except Exception:
        return False
    # The file may have changed since its import.
    is_own = getattr(function, "name", None) == code.co_name
    names = _names_in(code)
    if not is_own or code.co_argcount != 1 or names & _UNREADABLE:
        return False
    return all(name in source for name in names) and not _escapes(function, code.co_varnames[0])


def _names_in(code: CodeType) -> set[str]:
    inner = (_names_in(one) for one in code.co_consts if isinstance(one, CodeType))
    return set(code.co_names).union(*inner)


def _escapes(function: ast.AST, listed: str) -> bool:
    held = {listed}
    reads: set[ast.AST] = set()
    for node in ast.walk(function):
        match node:
            case ast.Global() | ast.Nonlocal() | ast.ClassDef():
                return True
            case ast.For(target, over) | ast.comprehension(target, over):
                match target, over:
                    case ast.Tuple([_, second]), ast.Call(ast.Name("enumerate"), [first, *_]):
                        target, over = second, first
                match target, over:
                    case ast.Name(item), ast.Name(name) if name == listed:
                        held.add(item)
                        reads |= {target, over}
            case ast.Attribute(ast.Subscript(read) | read, "input" | "job"):
                reads.add(read)
            case ast.Call(ast.Name("len"), [read]):
                reads.add(read)
    uses = (node for node in ast.walk(function) if isinstance(node, ast.Name) and node.id in held)
    return not reads.issuperset(uses)
