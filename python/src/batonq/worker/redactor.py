"""Replaces a job's secrets by their references, where the server cannot. See docs/protocol.md."""

import base64
import json
import re
from collections.abc import Iterable
from urllib.parse import quote, quote_plus

from ..gen.wire import JobSecret
from ..json_text import tagged_json, to_json
from ..secret_text import secret

_SHORT_CHARACTERS_MAX = 7
"""A secret of up to this length occurs in text by chance, so it matches only as a whole word."""
_WORD = r"(?<![^\W_])(?<![^\W_][-._])(?<!\d,){}(?![-._]?[^\W_]|,\d)"
_REFERENCE = r'\$\{secret\.[^{}"\\\s]+\}'
_BASE64 = re.compile(r"(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{6,8192}(?![A-Za-z0-9+/])={0,2}")
_STRING = re.compile(rb'"[^"\\]*(?:\\.[^"\\]*)*"')


class Redactor:
    def __init__(self, secrets: Iterable[JobSecret]) -> None:
        self._names = {one.value: one.name for one in secrets if one.value}
        self._plain = {value: f"${{secret.{name}}}" for value, name in self._names.items()}
        self.references: dict[str, str] = {}
        """Maps each spelling of a secret, such as its URL encoding, to the secret's reference."""
        patterns = {}
        for value, reference in self._plain.items():
            for form, is_word in _forms(value).items():
                self.references[form] = reference
                patterns[form] = _WORD.format(re.escape(form)) if is_word else re.escape(form)
        longest_first = [patterns[form] for form in sorted(patterns, key=len, reverse=True)]
        self.pattern = re.compile("|".join([_REFERENCE, *longest_first]))

    def text(self, text: str) -> str:
        text = self.pattern.sub(lambda match: self.references.get(match[0], match[0]), text)
        return _BASE64.sub(self._basic_credentials, text)

    def json(self, payload: bytes) -> bytes:
        """Redacts strings and keys. Numbers keep their digits."""

        def redacted(match: re.Match[bytes]) -> bytes:
            safe = self.text(text := json.loads(match[0]))
            # Keep an unchanged string byte for byte: only its escapes tell user data from a mark.
            return match[0] if safe == text else to_json("text", safe)

        return _STRING.sub(redacted, payload)

    def input(self, payload: bytes) -> bytes:
        """Puts `secret(name)` in place of exact values, so that a job gets the same input back."""
        patterns = [
            _WORD.format(re.escape(one)) if len(one) <= _SHORT_CHARACTERS_MAX else re.escape(one)
            for one in sorted(self._names, key=len, reverse=True)
        ]
        pattern = re.compile("|".join([_REFERENCE, *patterns]))

        def reference(match: re.Match[str]) -> str:
            return secret(self._names[match[0]]) if match[0] in self._names else match[0]

        def replaced(match: re.Match[bytes]) -> bytes:
            safe = pattern.sub(reference, text := json.loads(match[0]))
            return match[0] if safe == text else tagged_json("input", safe)

        return _STRING.sub(replaced, payload)

    def start_length(self, text: str) -> int:
        """How many characters at the end of a text are the start of a secret."""
        longest = 0
        for form in self.references:
            start = text.find(form[0], max(0, len(text) - len(form) + 1))
            while start >= 0 and not form.startswith(text[start:]):
                start = text.find(form[0], start + 1)
            longest = max(longest, len(text) - start if start >= 0 else 0)
        return longest

    def _basic_credentials(self, match: re.Match[str]) -> str:
        try:
            decoded = base64.b64decode(match[0] + "==").decode()
        except ValueError:
            return match[0]
        for value, reference in self._plain.items():
            is_part = decoded.startswith(f"{value}:") or decoded.endswith(f":{value}")
            if is_part and len(decoded) - len(value) <= 257:
                return reference
        return match[0]


def _forms(value: str) -> dict[str, bool]:
    """The ways to write a value, and whether each counts only as a whole word."""
    texts = {value, value.strip(), repr(value)[1:-1], quote_plus(value)}
    texts |= {json.dumps(value, ensure_ascii=is_ascii)[1:-1] for is_ascii in (True, False)}
    texts |= {quote(value, safe) for safe in ("", "/", "!'()*", "!#$&'()*+,/:;=?@")}
    is_short = len(value) <= _SHORT_CHARACTERS_MAX
    forms = {text: is_short for text in texts if len(text) >= min(len(value), 10)}
    raw = value.encode()
    for encoded in (base64.b64encode(raw), base64.urlsafe_b64encode(raw).rstrip(b"=")):
        forms[encoded.decode()] = True
    return forms
