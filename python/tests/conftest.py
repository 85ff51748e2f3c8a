"""The fixture `baton` runs the server of this working copy."""

import os
import shlex
from pathlib import Path

_ROOT = Path(__file__).parents[2]

os.environ["BATON_TEST_COMMAND"] = shlex.join(
    [
        "node",
        "--conditions=source",
        str(_ROOT / "packages/server/src/cli/baton.ts"),
    ]
)
# Each `baton` command then chooses its own cache. In a shared one, servers would compile anew.
os.environ.pop("NODE_COMPILE_CACHE", None)
# Not in the working tree, which other tests copy meanwhile.
os.environ["HYPOTHESIS_STORAGE_DIRECTORY"] = str(Path.home() / ".cache/baton-test/hypothesis")
