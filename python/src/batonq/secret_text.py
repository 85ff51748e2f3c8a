"""References to secrets in inputs.

`secret(name)` is a string, so that it fits every annotation and can be part of a longer text. A
random tag tells it from the same text of a user. The tag is removed before anything is sent.
"""

import os
import re
from collections.abc import Callable
from contextvars import ContextVar

from .errors import refuse, shown

# White space is JavaScript's, so that exactly what the server finds is escaped.
_NAME = r'[^{}"\\\t-\r \xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff]+'
_REFERENCE = re.compile(rf"(\$?)\$\{{secret\.({_NAME}?)(?:#([0-9a-f]{{32}}))?\}}")

_tags: dict[str, str] = {}
"""Each secret name has its own tag, so a tag that leaks into a log exposes no other secret."""

GIVEN_SECRETS: ContextVar[tuple[str, Callable[[bytes], bytes]] | None] = ContextVar(
    "baton_secrets", default=None
)
"""In a handler with secrets: its namespace, and a function that turns values into references."""


def secret(name: str) -> str:
    """Returns a placeholder for a secret, to use as a string in a job's input or as part of one.

    The job's worker gets the value. The placeholder works only in this process, so do not store it.
    """
    if not (isinstance(name, str) and name.isprintable() and re.fullmatch(_NAME, name)):
        refuse(f"secret needs the name of a secret, got {shown(name)}")
    return f"${{secret.{name}#{_tags.setdefault(name, os.urandom(16).hex())}}}"


def without_given_secrets(json: bytes, namespace: str) -> bytes:
    """Puts `secret(name)` in place of each value that the calling handler was given.

    The handler has only the values, and a follow-up job would store them in clear.
    """
    if (given := GIVEN_SECRETS.get()) is None:
        return json
    own_namespace, replace = given
    replaced = replace(json)
    # In another namespace, the reference would name a different secret, or none.
    if replaced != json and namespace != own_namespace:
        refuse(
            f"cannot pass a secret of the namespace {shown(own_namespace)} to a job in "
            f"{shown(namespace)}; save the secret there too, and pass secret(name)"
        )
    return replaced


def with_escapes(json: bytes) -> bytes:
    """An input as the server stores it: only `secret(name)` is a reference.

    Text that looks like a reference gets another dollar, which the server removes for the handler.
    """
    return _with_references(json, escape="$")


def with_references(json: bytes) -> bytes:
    """Each `secret(name)` becomes `${secret.name}`, and all other text stays as it is."""
    return _with_references(json, escape="")


def _with_references(json: bytes, escape: str) -> bytes:
    def replace(match: re.Match[str]) -> str:
        dollar, name, tag = match.groups()
        if tag is not None and tag == _tags.get(name):
            if dollar:
                refuse(f"secret({shown(name)}) cannot follow a dollar sign")
            return f"${{secret.{name}}}"
        return escape + match[0]

    return replace_references(json, replace)


def without_escapes(json: bytes) -> bytes:
    """Stored JSON as its sender wrote it: `$${secret.name}` loses a dollar."""
    return replace_references(json, lambda match: match[0][len(match[1]) :])


def without_tags(text: str) -> str:
    """Removes tags from an error or log text. A leaked tag would let an input name the secret."""
    return _REFERENCE.sub(r"\1${secret.\2}", text)


def replace_references(json: bytes, replace: Callable[[re.Match[str]], str]) -> bytes:
    """Replaces each `${secret.name}`. Group 1 of a match is the escaping `$`, if there is one."""
    return _REFERENCE.sub(replace, json.decode()).encode() if b"${secret." in json else json
