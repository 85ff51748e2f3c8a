"""Encrypts payloads in clients and workers, so that the server never sees them."""

import hmac
import os
import re
from base64 import b64decode
from importlib.util import find_spec
from typing import Protocol, runtime_checkable

from ..errors import BatonError

_KEY_ID = r"[A-Za-z0-9_.-]{1,64}"
_NONCE_BYTES = 12


@runtime_checkable
class Codec(Protocol):
    """Encodes payloads. Its methods may block, and are called from several threads."""

    @property
    def key_id(self) -> str | None:
        """Stored with each value: 1 to 64 letters, digits or `_ . -`. None: it only decodes."""

    def encode(self, json: bytes, /) -> bytes:
        """Encodes with the key of `key_id`."""

    def decode(self, encoded: bytes, key_id: str, /) -> bytes:
        """Raises if it lacks the key, or if the value was changed."""

    def fingerprint(self, json: bytes, /) -> bytes:
        """Returns a keyed hash, by which the server recognises a repeated request."""


class AesCodec:
    """A codec with AES-256-GCM. It needs the extra `batonq[encryption]`.

    `keys` is `id:key,id:key`, each key 32 bytes in base64. The first encrypts, and all decrypt.
    The one whose id sorts first makes fingerprints, so idempotency keys hold during a rotation.
    """

    def __init__(self, keys: str, *, decode_only: bool = False) -> None:
        pattern = rf"\s*({_KEY_ID}):([A-Za-z0-9+/]{{43}})=?\s*"
        pairs = [re.fullmatch(pattern, pair) for pair in keys.split(",")]
        secrets = {pair[1]: b64decode(pair[2] + "=") for pair in pairs if pair}
        if len(secrets) < len(pairs):
            raise BatonError(
                "invalid_argument",
                'the keys of a codec (BATON_CODEC_KEYS) must be "id:key", separated by commas, '
                "with different ids; make a key with: openssl rand -base64 32",
            )
        if find_spec("cryptography") is None:
            message = "encryption needs the package cryptography; install batonq[encryption]"
            raise BatonError("invalid_argument", message)
        self._first_id = next(iter(secrets))
        self.key_id: str | None = None if decode_only else self._first_id
        # Bytes, not ciphers, so that the codec can be passed to another process.
        self._keys = {name: _derive(secret, b"encryption") for name, secret in secrets.items()}
        self._fingerprint_key = _derive(secrets[min(secrets)], b"fingerprint")

    def encode(self, json: bytes, /) -> bytes:
        """Returns a random nonce, the ciphertext and its tag."""
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        nonce = os.urandom(_NONCE_BYTES)
        return nonce + AESGCM(self._keys[self._first_id]).encrypt(nonce, json, None)

    def decode(self, encoded: bytes, key_id: str, /) -> bytes:
        """Raises `ValueError` if it lacks the key, or if the value was changed."""
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        if key_id not in self._keys:
            raise ValueError("the codec has no such key")
        nonce, ciphertext = encoded[:_NONCE_BYTES], encoded[_NONCE_BYTES:]
        try:
            return AESGCM(self._keys[key_id]).decrypt(nonce, ciphertext, None)
        except InvalidTag:
            raise ValueError("the key is wrong, or the value was changed") from None

    def fingerprint(self, json: bytes, /) -> bytes:
        """Returns an HMAC-SHA-256."""
        return hmac.digest(self._fingerprint_key, json, "sha256")


def read_codec(given: Codec | str | None) -> Codec | None:
    """Checks the option `codec`, whose default is `BATON_CODEC_KEYS`."""
    codec: object = (os.environ.get("BATON_CODEC_KEYS") or None) if given is None else given
    if codec is None:
        return None
    if isinstance(codec, str):
        return AesCodec(codec)
    if not isinstance(codec, Codec):
        message = "codec needs key_id, encode, decode and fingerprint; AesCodec(keys) makes one"
        raise BatonError("invalid_argument", message)
    if codec.key_id is not None and not re.fullmatch(_KEY_ID, codec.key_id):
        message = "codec.key_id must be 1 to 64 letters, digits or _ . -"
        raise BatonError("invalid_argument", message)
    return codec


def _derive(secret: bytes, purpose: bytes) -> bytes:
    from cryptography.hazmat.primitives.hashes import SHA256
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF

    return HKDF(SHA256(), length=32, salt=b"baton", info=purpose).derive(secret)
