"""Masks secrets that are split across the chunks of one stream.

The strings at one path of successive chunks form a text, and so do those of chunks with the same
id. While a text ends like the start of a secret, its chunks and all later ones are held back.
"""

import json
import re
from collections import deque
from dataclasses import dataclass
from typing import Any

from ..json_text import to_json
from .redactor import Redactor

_HARMLESS_CHARACTERS = 3
"""A secret's prefix this short occurs by chance, so it is sent. Only the rest is masked."""
_HELD_BYTES_MAX = 4 * 1024 * 1024
_TEXTS_MAX = 1_000
_ID_KEY = re.compile(r"^(?:id|index)$|Id$|_id$")


@dataclass
class _Piece:
    """The string `holder[key]`, in the chunk with the sequence number `number`."""

    number: int
    holder: Any
    key: Any

    def __str__(self) -> str:
        return str(self.holder[self.key])


class ChunkMask:
    def __init__(self, redactor: Redactor) -> None:
        self._redactor = redactor
        self._held: deque[tuple[list[Any], int]] = deque()
        self._held_bytes = 0
        self._released_count = 0
        self._starts: dict[str, tuple[list[_Piece], int]] = {}

    def add(self, chunk: bytes) -> list[bytes]:
        """Returns the chunks that can be sent now."""
        box = [json.loads(self._redactor.json(chunk))]
        number = self._released_count + len(self._held)
        self._held.append((box, len(chunk)))
        self._held_bytes += len(chunk)
        self._visit(_Piece(number, box, 0), "", "")
        suspects = [
            piece.number
            for pieces, length in self._starts.values()
            for piece in pieces
            if length > _HARMLESS_CHARACTERS and piece.number >= self._released_count
        ]
        return self._release(min(suspects, default=number + 1))

    def flush(self) -> list[bytes]:
        return self._release(self._released_count + len(self._held))

    def _release(self, until: int) -> list[bytes]:
        released = []
        while self._released_count < until or self._held_bytes > _HELD_BYTES_MAX:
            [value], size = self._held.popleft()
            self._held_bytes -= size
            self._released_count += 1
            released.append(to_json("chunk", value))
        return released

    def _visit(self, place: _Piece, path: str, ids: str) -> None:
        value = place.holder[place.key]
        if isinstance(value, str) and value:
            for name in dict.fromkeys([path + ids, path]):
                self._extend(name, place)
        elif isinstance(value, dict | list):
            keys = list(value if isinstance(value, dict) else range(len(value)))
            ids += "".join(f" {key}={value[key]}" for key in keys if _ID_KEY.search(str(key)))
            for key in keys:
                if not _ID_KEY.search(str(key)):
                    self._visit(_Piece(place.number, value, key), f"{path}.{key}", ids)

    def _extend(self, name: str, last: _Piece) -> None:
        pieces, _ = self._starts.pop(name, ([], 0))
        before = "".join(map(str, pieces))
        pieces.append(last)
        for match in self._redactor.pattern.finditer(before + str(last)) if before else ():
            if match.start() < len(before) < match.end() and match[0] in self._redactor.references:
                self._mask(pieces, match)
        whole = "".join(map(str, pieces))
        if length := self._redactor.start_length(whole):
            spare = len(whole) - length
            while (spare := spare - len(str(pieces[0]))) >= 0:
                del pieces[0]
            self._starts[name] = pieces, length
        if len(self._starts) > _TEXTS_MAX:
            del self._starts[next(iter(self._starts))]

    def _mask(self, pieces: list[_Piece], match: re.Match[str]) -> None:
        """Cuts a secret out of the unsent pieces, and puts its reference into the first of them."""
        (start, end), reference = match.span(), self._redactor.references[match[0]]
        for piece in pieces:
            text = str(piece)
            if start < len(text) and piece.number >= self._released_count:
                piece.holder[piece.key] = text[: max(0, start)] + reference + text[end:]
                reference = ""
            start, end = start - len(text), end - len(text)
