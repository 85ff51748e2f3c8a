"""Writes bytes as standard Base64, which is their JSON form in every SDK.

Pydantic cannot: it writes URL-safe Base64, hex, or the bytes as text, which is a model's default.
"""

from base64 import b64encode, urlsafe_b64encode
from typing import Any

from .leaves import Leaf, leaves

BASE64_CONFIG = 'ser_json_bytes="base64" and val_json_bytes="base64"'


class NeedsMark(str):
    """Base64 that its class would read as text, unless a mark says that it is bytes."""


def with_base64(value: object, plain: Any, *, can_mark: bool) -> Any:
    """Rewrites the bytes in `plain`, Pydantic's JSON of `value`. Keeps a format the user chose.

    Unless `can_mark`, it raises `ValueError` for bytes that their own class would misread.
    """
    box = [plain]
    for leaf in leaves(value, box, type(value).__name__, {"ser_json_bytes": "base64"}):
        is_bytes = type(leaf.value) in (bytes, bytearray) and isinstance(leaf.json, str)
        if not is_bytes or not leaf.value or _has_own_form(leaf):
            continue
        standard = b64encode(leaf.value).decode()
        if leaf.json == urlsafe_b64encode(leaf.value).decode():
            # In a class with another config, only a serializer writes Base64.
            if leaf.config.get("ser_json_bytes") == "base64":
                leaf.holder[leaf.key] = standard
        elif leaf.json.encode(errors="surrogatepass") == leaf.value:
            if not can_mark:
                raise ValueError(
                    f"the bytes of {leaf.path} would not be written as Base64; "
                    f"give its class the config {BASE64_CONFIG}"
                )
            leaf.holder[leaf.key] = NeedsMark(standard)
    return box[0]


def _has_own_form(leaf: Leaf) -> bool:
    """Whether the class asks for text or hex, and would misread Base64 that loses its mark."""
    forms = {leaf.config.get("ser_json_bytes"), leaf.config.get("val_json_bytes")}
    return not forms.isdisjoint(("utf8", "hex"))
