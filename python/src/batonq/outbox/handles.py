"""What a client submits with `tx`: entries of the outbox, whose ids become those of their jobs."""

from collections.abc import Sequence
from typing import Any, Literal, TypeVar

from ..client.api import Api
from ..client.http.driver import BlockingDriver
from ..client.remote import Remote
from ..client.submissions import Submission
from .entries import entry_of
from .transaction import Transaction

R = TypeVar("R", bound=Remote)


async def submit_in(
    tx: Any, api: Api, kind: type[R], submissions: Sequence[Submission], targets: Sequence[object]
) -> list[R]:
    """`targets` has the task or workflow of each submission, or its name."""
    transaction = Transaction(tx, is_async=not isinstance(api.transport.driver, BlockingDriver))
    word: Literal["job", "run"] = "job" if kind.collection == "jobs" else "run"
    ids = await transaction.insert([entry_of(api.settings, word, one) for one in submissions])
    remotes = [
        kind(api, id, getattr(target, "signature", None))
        for id, target in zip(ids, targets, strict=True)
    ]
    for remote in remotes:
        uuid_version = remote.id[14]
        remote.is_of_old_outbox = uuid_version != "8"
    return remotes
