"""TLS of a client, from files that may be renewed while the process runs."""

import ssl
import time
from contextlib import suppress

from ..errors import refuse
from ..network import trusting_context

_RELOAD_SECONDS = 30


class Tls:
    """The TLS settings of a client. Raises `invalid_argument` if the files cannot be used."""

    def __init__(self, options: dict[str, str]) -> None:
        self._options = options
        self.server_name = options.get("server_name")
        self._loaded_at = time.monotonic()
        try:
            self._context = self._load()
        except OSError as error:
            refuse(f"tls: the certificate files cannot be used: {error}")

    def context(self) -> ssl.SSLContext:
        """Returns the context for a new connection."""
        if time.monotonic() - self._loaded_at > _RELOAD_SECONDS:
            self._loaded_at = time.monotonic()
            # The files may be half-written. Keep the old context until the next reload.
            with suppress(OSError):
                self._context = self._load()
        return self._context

    def _load(self) -> ssl.SSLContext:
        context = trusting_context(self._options.get("ca_file"))
        if cert_file := self._options.get("cert_file"):
            context.load_cert_chain(cert_file, self._options.get("key_file"))
        return context
