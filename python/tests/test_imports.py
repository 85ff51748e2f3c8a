"""Imports point one way, also those in functions and those only for types."""

import ast
import graphlib
import subprocess
import sys
from pathlib import Path

import batonq

SOURCE = Path(batonq.__file__).parents[1]
PATHS = {
    ".".join(path.relative_to(SOURCE).with_suffix("").parts).removesuffix(".__init__"): path
    for path in SOURCE.glob("batonq/**/*.py")
}
HOMES = {
    alias.name: node.module
    for node in ast.parse(PATHS["batonq"].read_text()).body
    if isinstance(node, ast.ImportFrom) and node.level
    for alias in node.names
}


def imports_of(module):
    package = module if PATHS[module].name == "__init__.py" else module.rpartition(".")[0]
    for node in ast.walk(ast.parse(PATHS[module].read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = package.rsplit(".", node.level - 1)[0] if node.level else None
            base = ".".join(filter(None, (base, node.module)))
            for name in (alias.name for alias in node.names):
                inner = HOMES.get(name, name) if base == "batonq" else name
                yield f"{base}.{inner}" if f"{base}.{inner}" in PATHS else base


def test_no_imports_form_a_circle():
    # The package's own module loads its names on first use.
    graph = {module: set(imports_of(module)) for module in PATHS.keys() - {"batonq"}}

    graphlib.TopologicalSorter(graph).prepare()


def test_a_producer_does_not_load_the_worker():
    program = "import sys; from batonq import Client, task; Client; print(*sys.modules)"

    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()

    assert "batonq.client" in loaded and not {"batonq.worker.worker", "grpc"} & set(loaded)


def test_the_core_of_functions_has_no_asyncio_or_clock():
    core = [module for module in PATHS if module.startswith("batonq.functions.core.")]

    assert core and not {"asyncio", "time"} & {one for it in core for one in imports_of(it)}


def test_a_run_of_durable_never_loads_the_older_form():
    program = """if True:
        import sys
        from batonq import durable
        from batonq.testing import MemoryRun

        @durable
        async def order(ctx):
            await ctx.step("charge", int, compensate=int)
            await ctx.race("race", {"go": ctx.wait_for("go")})

        MemoryRun(order.prepare()).cancel()
        print([name for name in sys.modules if "functions.legacy" in name])"""

    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "[]\n"
