import re
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_each_lower_bound_is_the_tested_version():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    extras = project["tool"]["hatch"]["metadata"]["hooks"]["custom"]["extras"]
    wanted = [*project["project"]["dependencies"], *extras["encryption"]]
    pins = re.findall(r"^\S+==\S+", (ROOT / "python/requirements-dev.txt").read_text(), re.M)

    assert {one.partition(",")[0].replace(">=", "==") for one in wanted} - set(pins) == set()
