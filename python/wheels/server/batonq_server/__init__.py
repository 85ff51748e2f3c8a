"""The command `baton`, on a Node of its own."""

import os
import sys

COMMAND = [
    os.path.join(os.path.dirname(__file__), path)
    for path in ("node/bin/node", "node_modules/@baton/server/dist/cli/baton.js")
]


def main() -> None:
    os.execv(COMMAND[0], [*COMMAND, *sys.argv[1:]])
