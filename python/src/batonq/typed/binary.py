"""Writes bytes as standard Base64, which is their JSON form in every SDK.

Pydantic cannot: it writes URL-safe Base64, hex, or the bytes as text, which is a model's default.
"""

from base64 import b64encode, urlsafe_b64encode
from typing import Any

from .leaves import Leaf, leaves

BASE64_CONFIG = 'ser_json_bytes="base64" and val_json_bytes="base64"'


class NeedsMark(str):
    """Base64 that its class would read as text or hex, unless a mark says that it is bytes."""


def with_base64(value: object, plain: Any, *, can_mark: bool) -> Any:
    """Changes `plain`, which Pydantic has made of the value. A user's serializer keeps its form.

    Unless `can_mark`, it raises `ValueError` for bytes that their own class would misread.
    """
    box = [plain]
    for leaf in leaves(value, box, type(value).__name__, {}):
        if type(leaf.value) not in (bytes, bytearray) or not isinstance(leaf.json, str):
            continue
        standard = b64encode(leaf.value).decode()
        if leaf.json == urlsafe_b64encode(leaf.value).decode():
            leaf.holder[leaf.key] = standard
        elif _is_text_or_hex(leaf):
            if not can_mark:
                raise ValueError(
                    f"the bytes of {leaf.path} would not be written as Base64; "
                    f"give its class the config {BASE64_CONFIG}"
                )
            leaf.holder[leaf.key] = NeedsMark(standard)
    return box[0]


def _is_text_or_hex(leaf: Leaf) -> bool:
    if leaf.config.get("ser_json_bytes") == "hex":
        return bool(leaf.json == leaf.value.hex())
    return bool(leaf.json.encode(errors="surrogatepass") == leaf.value)
