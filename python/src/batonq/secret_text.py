"""References to secrets in inputs.

`secret(name)` is a string, so that it fits every annotation and can be part of a longer text. A
random tag tells it from the same text of a user. The tag is removed before anything is sent.
"""

import logging
import os
import re
from collections.abc import Callable
from functools import cache
from typing import Final, Literal

from .defaults import Defaults
from .errors import refuse, shown
from .untidy import warn_once

# White space is JavaScript's, so that exactly what the server finds is escaped.
_NAME = r'[^{}"\\\t-\r \xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff]+'
_REFERENCE = re.compile(rf"(\$?)\$\{{secret\.({_NAME}?)(?:#([0-9a-f]{{32}}))?\}}")
_VARIABLE = "BATON_SECRETS_IN_TEXT"
UNDECLARED: Final = "undeclared"
SecretsInText = bool | Literal["undeclared", "implied"] | None
"""Whether text can refer to a secret. None warns of such text, and `UNDECLARED` refuses it.

"implied" is False with a warning: an embedding has turned the option off without being asked.
"""

implying_urls: set[str] = set()
"""The servers of the embeddings that have turned the option off without being asked."""

_tags: dict[str, str] = {}
"""By name, so that a tag which was logged gives no other secret away."""


def secret(name: str) -> str:
    """Stands for the value of a secret, as a string of a job's input or a part of one.

    The job's worker gets the value. It holds only in this process, so do not store it.
    """
    if not (isinstance(name, str) and name.isprintable() and re.fullmatch(_NAME, name)):
        refuse(f"secret needs the name of a secret, got {shown(name)}")
    return f"${{secret.{name}#{_tags.setdefault(name, os.urandom(16).hex())}}}"


def read_secrets_in_text(given: object) -> SecretsInText:
    """The option of a client, or else the environment."""
    if isinstance(given, bool):
        return given
    if given == UNDECLARED:
        return UNDECLARED
    if given is not None:
        refuse(f"option secrets_in_text must be True or False, got {shown(given)}")
    text = os.environ.get(_VARIABLE, "").strip().lower()
    if text not in ("", "true", "false"):
        refuse(f"{_VARIABLE} must be true or false, got {shown(text)}")
    return text == "true" if text else None


def refuse_secrets_in_text(defaults: Defaults, given: object) -> None:
    """Raises `invalid_argument` if the option of a client contradicts its defaults."""
    if defaults.is_text_literal and given is True:
        refuse(
            "option secrets_in_text cannot be True in a v2 client, where text never refers to "
            "a secret; write secret(name) in the input"
        )


def with_references(json: bytes, secrets_in_text: SecretsInText) -> bytes:
    """JSON as the server takes it: each `secret(name)` is a reference.

    Text that looks like a reference is one unless `secrets_in_text` is False. None warns.
    """

    def replace(match: re.Match[str]) -> str:
        dollar, name, tag = match.groups()
        if tag is not None and tag == _tags.get(name):
            if dollar:
                refuse(f"secret({shown(name)}) cannot follow a dollar sign")
            return f"${{secret.{name}}}"
        if secrets_in_text == UNDECLARED and not dollar:
            refuse(
                "Cannot enqueue an input whose text looks like a reference to a secret: the worker "
                "is from batonq.v2, where that is plain text, but the enqueued task or its client "
                "is from batonq, where it is a reference. Import them from batonq.v2, or set the "
                "worker's option secrets_in_text."
            )
        if secrets_in_text is None and not dollar:
            _warn_once()
        if secrets_in_text == "implied" and not dollar:
            warn_once(
                "The text of an input looks like a reference to a secret. Under an embedding it "
                "stays text, so the handler does not get the secret. If your code wrote that text, "
                "use secret(name), or set the embedding's option secrets_in_text=True. If it is "
                "meant as text, set secrets_in_text=False, or import from batonq.v2."
            )
        return "$" * (secrets_in_text in (False, "implied")) + match[0]

    return replace_references(json, replace)


def without_escapes(json: bytes) -> bytes:
    """Stored JSON as its sender wrote it: `$${secret.name}` loses a dollar."""
    return replace_references(json, lambda match: match[0][len(match[1]) :])


def without_tags(text: str) -> str:
    """For errors and logs: a leaked tag in an input would be accepted as `secret(name)`."""
    return _REFERENCE.sub(r"\1${secret.\2}", text)


def replace_references(json: bytes, replace: Callable[[re.Match[str]], str]) -> bytes:
    """Group 1 of a match is the second dollar, which makes it text."""
    return _REFERENCE.sub(replace, json.decode()).encode() if b"${secret." in json else json


@cache
def _warn_once() -> None:
    logging.getLogger("batonq.client").warning(
        "The text of an input names a secret, and so can any text of your users. Write "
        "secret(name), and set the client's option secrets_in_text or %s to false.",
        _VARIABLE,
    )
