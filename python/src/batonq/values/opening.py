"""From a payload to the user's JSON: downloads and decodes its opaque values."""

from base64 import b64decode

from ..errors import BatonError
from .codec import Codec
from .opaque import Opaque, stored_bytes, unescape
from .parts import PartStore, download

# A template can gather many values into one payload.
_OPENED_BYTES_MAX = 400 * 1024 * 1024


def open_payload(payload: bytes, store: PartStore, codec: Codec | None) -> bytes:
    """Replaces the opaque values in any JSON text by their content, and unescapes the rest.

    Raises `value_unreadable`, `payload_too_large` and the errors of the store.
    """
    size_bytes = stored_bytes(payload)
    if size_bytes > _OPENED_BYTES_MAX:
        raise BatonError(
            "payload_too_large",
            f"the stored values of one payload must be at most {_OPENED_BYTES_MAX} bytes "
            f"together, got {size_bytes}",
            {"bytes": size_bytes, "bytesMax": _OPENED_BYTES_MAX},
        )
    return unescape(payload, lambda value: _content_of(value, store, codec))


def _content_of(value: Opaque, store: PartStore, codec: Codec | None) -> bytes:
    if value.stored and not value.key_id:
        return download(store, value.stored)
    if codec is None:
        raise _unreadable(value.key_id, "set the option codec, or BATON_CODEC_KEYS")
    downloaded = download(store, value.stored) if value.stored else None
    try:
        return codec.decode(downloaded or b64decode(value.base64), value.key_id)
    except Exception as error:
        raise _unreadable(value.key_id, str(error)) from error


def _unreadable(key_id: str, reason: str) -> BatonError:
    message = f'a value that is encrypted with the key "{key_id}" cannot be read: {reason}'
    return BatonError("value_unreadable", message, {"keyId": key_id})
