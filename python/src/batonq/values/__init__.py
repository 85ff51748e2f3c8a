"""Stored and encrypted values. All functions block, and reach a server only through a store."""

from .codec import AesCodec, Codec, read_codec
from .opaque import VALUES_HEADER, escape, has_marker, has_opaque, stored_bytes, unescape
from .opening import open_payload
from .parts import PartStore
from .sealing import PAYLOAD_BYTES_MAX_DEFAULT, Sealer, ValueLimits, is_plain

__all__ = [
    "PAYLOAD_BYTES_MAX_DEFAULT",
    "VALUES_HEADER",
    "AesCodec",
    "Codec",
    "PartStore",
    "Sealer",
    "ValueLimits",
    "escape",
    "has_marker",
    "has_opaque",
    "is_plain",
    "open_payload",
    "read_codec",
    "stored_bytes",
    "unescape",
]
