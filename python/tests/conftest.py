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
# Most Node processes of these tests are servers, which have their own cache: see compile-cache.ts.
os.environ["NODE_COMPILE_CACHE"] = str(_ROOT / "node_modules/.cache/baton-server")
# Not in the working tree, which other tests copy meanwhile.
os.environ["HYPOTHESIS_STORAGE_DIRECTORY"] = str(Path.home() / ".cache/baton-test/hypothesis")
