"""Fetches packages from the user's npm registry, on a machine without npm."""

import base64
import hashlib
import io
import os
import re
import sys
import tarfile
from pathlib import Path
from urllib.request import Request, urlopen

_SILENCE_SECONDS_MAX = 120
_TARBALL_BYTES_MAX = 256 * 1024 * 1024


def fetch(name: str, pin: dict, folder: Path) -> Path:
    """Unpacks it as `folder`. `pin` has the `version` and `integrity` of a lock file."""
    what = f"{name}@{pin['version']}"
    if "integrity" not in pin:
        sys.exit(f"package-lock.json has no integrity for {what}. Add it from `npm view`.")
    try:
        request = _request(f"{name}/-/{name.rpartition('/')[2]}-{pin['version']}.tgz")
        with urlopen(request, timeout=_SILENCE_SECONDS_MAX) as response:
            tarball = response.read(_TARBALL_BYTES_MAX)
    except OSError as error:
        sys.exit(f"Cannot fetch {what}: {error}. Check npm_config_registry and ~/.npmrc.")
    if f"sha512-{base64.b64encode(hashlib.sha512(tarball).digest()).decode()}" != pin["integrity"]:
        sys.exit(f"Cannot use {what} from the npm registry: it has the wrong checksum.")
    with tarfile.open(fileobj=io.BytesIO(tarball)) as archive:
        for member in filter(tarfile.TarInfo.isfile, archive):
            file = folder / member.name.partition("/")[2]
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(archive.extractfile(member).read())
            file.chmod(member.mode)
    return folder


def _request(path: str) -> Request:
    settings = _settings()
    url = f"{settings.get('registry', 'https://registry.npmjs.org').rstrip('/')}/{path}"
    request = Request(url)
    for key, value in sorted(settings.items()):
        scope, _, kind = key.rpartition(":")
        scheme = {"_authToken": "Bearer", "_auth": "Basic"}.get(kind)
        if scheme and scope and url.partition(":")[2].startswith(f"{scope.rstrip('/')}/"):
            request.add_unredirected_header("Authorization", f"{scheme} {value}")
    return request


def _settings() -> dict[str, str]:
    given = {
        name.lower().removeprefix("npm_config_"): value
        for name, value in os.environ.items()
        if name.lower().startswith("npm_config_") and value
    }
    file = Path(given.get("userconfig") or os.path.expanduser("~/.npmrc"))
    text = os.path.expandvars(file.read_text("utf-8")) if os.path.isfile(file) else ""
    return {**dict(re.findall(r"""(?m)^ *([^\s=;#]+) *= *["']?([^\s"']+)""", text)), **given}
