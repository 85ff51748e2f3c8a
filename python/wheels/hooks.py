"""Hatchling's hooks for the three wheels: `batonq`, `batonq-server` and `batonq-tasks`."""

import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

# Hatchling loads this file by its path.
sys.path.insert(0, os.path.dirname(__file__))

from building import contents, machine, source

_WHEEL_BYTES_MAX = 100_000_000  # PyPI's limit.


class Extras(MetadataHookInterface):
    def update(self, metadata):
        server, tasks = (source.requirement(it, metadata["version"]) for it in ("server", "tasks"))
        own = {"server": [server], "tasks": [server, tasks]}
        metadata["optional-dependencies"] = {**self.config["extras"], **own}


class PlatformWheel(BuildHookInterface):
    def initialize(self, version, build_data):
        self._work = TemporaryDirectory(prefix="batonq-wheel-")
        gather = {"batonq-server": contents.server, "batonq-tasks": contents.tasks}
        files = gather[self.metadata.name](Path(self._work.name))
        for name, file in files.items():
            build_data["force_include"][str(file)] = f"batonq_server/{name}"
        build_data.update(pure_python=False, tag=f"py3-none-{machine.tag(files.values())}")

    def finalize(self, version, build_data, artifact_path):
        self._work.cleanup()
        if (size := os.path.getsize(artifact_path)) > _WHEEL_BYTES_MAX:
            os.remove(artifact_path)
            sys.exit(f"The wheel has {size:,} bytes; the limit is {_WHEEL_BYTES_MAX:,}.")
