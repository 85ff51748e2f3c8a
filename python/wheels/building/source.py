"""Where pip finds the platform wheels. Only a release can lead to those names on PyPI."""

import os
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).parents[3]
# `npm run release` sets it to a platform such as `darwin-arm64`, and has compiled the clone.
RELEASE = os.environ.get("BATONQ_RELEASE")


def platform_version(version: str) -> str:
    """PyPI refuses a local label, so no package there can take the place of a user's own build."""
    return version if RELEASE else f"{version}+local"


def requirement(name: str, version: str) -> str:
    """Of `batonq-{name}`, from the same sources as this build."""
    folder = f"python/wheels/{name}"
    if RELEASE or os.environ.get("BATONQ_FIND_LINKS") or not (ROOT / folder).exists():
        return f"batonq-{name}=={platform_version(version)}"
    if url := _git_url():
        return f"batonq-{name} @ {url}#subdirectory={folder}"
    return f"batonq-{name} @ {(ROOT / folder).as_uri()}"


def _git_url() -> str | None:
    """If this is pip's temporary clone, whose path must not reach its cache or `pip freeze`."""
    is_temporary = any(re.match("pip-(install|wheel|download|req)-", it) for it in ROOT.parts[-2:])
    if not is_temporary or not (ROOT / ".git").exists():
        return None
    origin = _git("config", "remote.origin.url")
    if "://" not in origin or re.match("https?://[^/]*@", origin):  # A password stays out.
        return None
    # Before version 24.1, pip refuses a URL without a host.
    origin = origin.replace("file:///", "file://localhost/")
    return f"git+{origin}@{_git('rev-parse', 'HEAD')}"


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).strip()
