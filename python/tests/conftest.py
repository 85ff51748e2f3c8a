"""The fixture `baton` runs the server of this working copy."""

import os
import shlex
from pathlib import Path

_ROOT = Path(__file__).parents[2]

os.environ["BATON_TEST_COMMAND"] = shlex.join(
    [
        str(_ROOT / "node_modules/.bin/node"),
        "--conditions=source",
        str(_ROOT / "packages/server/src/cli/baton.ts"),
    ]
)
