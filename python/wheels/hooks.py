"""Hatchling's hooks for the three wheels: `batonq`, `batonq-server` and `batonq-tasks`."""

import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

# Hatchling loads this file by its path.
sys.path.insert(0, os.path.dirname(__file__))

from building import contents, locked, native, source


class Metadata(MetadataHookInterface):
    def update(self, metadata):
        if metadata["name"] != "batonq":
            metadata["version"] = source.platform_version(locked.packages()[""]["version"])
            return
        server, tasks = (source.requirement(it, metadata["version"]) for it in ("server", "tasks"))
        own = {"server": [server], "tasks": [server, tasks]}
        metadata["optional-dependencies"] = {**self.config["extras"], **own}


class PlatformWheel(BuildHookInterface):
    def initialize(self, version, build_data):
        self._work = TemporaryDirectory(prefix="batonq-wheel-")
        work, name = Path(self._work.name), self.metadata.name.replace("-", "_")
        gather = {"batonq_server": contents.server, "batonq_tasks": contents.tasks}[name]
        folder = work / "batonq_server"
        tag = native.lay_out(gather(work), folder)
        included = build_data["force_include"]
        for file in filter(Path.is_file, sorted(folder.rglob("*"))):
            included[str(file)] = str(file.relative_to(work))
        info = f"{name}-{self.metadata.version}.dist-info"
        included[str(contents.notices(folder, work))] = f"{info}/licenses/NOTICE.txt"
        build_data.update(pure_python=False, tag=f"py3-none-{tag}")

    def finalize(self, version, build_data, artifact_path):
        self._work.cleanup()
