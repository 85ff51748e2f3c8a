"""One call of `embed_baton`: its server, the default clients and its worker, across forks."""

import os
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any, NamedTuple
from urllib.parse import parse_qsl

from ..client.defaults import configure, worker_options
from ..client.settings import ClientOptions
from ..errors import refuse
from ..operating_system import IS_POSIX, require_posix
from ..worker.settings import WorkerOptions
from ..worker.worker import Worker
from . import process
from .hold import Hold
from .options import EmbedOptions, only, read_login, server_request
from .separate import url_of
from .shutdown import watch_signals

Work = Callable[[], AbstractContextManager[object]]

_open: "list[Embedding]" = []
_of_parent: list[object] = []
"""The parent's exit stacks. A forked child keeps them, or garbage collection would close them."""


class Place(NamedTuple):
    address: str
    url: str
    database_url: str | None


class Embedding:
    _hold: Hold | None = None
    _deferred: Work | None = None
    _task_names: object = None

    def __init__(self, given: Mapping[str, Any]) -> None:
        for name in given.keys() - EmbedOptions.__annotations__.keys():
            refuse(f'embed_baton has no option "{name}"')
        given = read_login({name: value for name, value in given.items() if value is not None})
        self._working = ExitStack()
        self._stopping = threading.RLock()
        self.place = self._locate(given)
        self._options = {**given, "address": self.place.address, "url": self.place.url}
        self.client_options = only(ClientOptions, worker_options(self._options))
        _open.append(self)
        watch_signals()
        with self.stopping_on_error():
            configure(**self.client_options)

    def _locate(self, given: Mapping[str, Any]) -> Place:
        if process.inherited is not None:
            if process.caller("__mp_main__", "<module>"):
                refuse(
                    "isolated tasks import this script, which would run it again; "
                    'call embed_baton under `if __name__ == "__main__":`'
                )
            return Place(**{"database_url": given.get("database_url"), **process.inherited})
        if address := given.get("address") or os.environ.get("BATON_ADDRESS"):
            url = url_of(worker_options({"url": None, **given, "address": address}))
            return Place(address, url, given.get("database_url"))
        if given.get("url") or os.environ.get("BATON_URL"):
            refuse("url or BATON_URL names a separate server; set BATON_ADDRESS too, or neither")
        require_posix("embed_baton without an address")
        self._hold = Hold(server_request(given), given.get("database_password"))
        ready = self._hold.ready
        return Place(ready["address"], f"unix:{ready['httpSocket']}", ready["databaseUrl"])

    @property
    def may_work(self) -> bool:
        return not process.has_own_worker and process.inherited is None

    def worker(self, tasks: list[Any], **options: Any) -> Worker:
        """Creates a worker.

        Drains an earlier one with the same tasks, as when a notebook cell reruns.
        """
        worker = Worker(tasks, **only(WorkerOptions, {**self._options, **options}))
        settings = worker._settings
        settings.isolation["place"] = self.place._asdict()
        if self.place.database_url:
            settings.database_schema = _schema_of(self.place.database_url)
            settings.hello.manifest.database_schema = settings.database_schema
        names = {one.name for one in settings.hello.tasks}
        self._task_names = self.place.address, settings.endpoint.namespace, names
        for other in _open:
            if other is not self and other._task_names == self._task_names:
                other._drain()
        return worker

    def run(self, work: Work) -> None:
        """Enters `work` until `stop`. Gunicorn's preloading master defers that to its workers."""
        if process.is_gunicorn_master():
            self._deferred = work
        elif self.may_work:
            with self.stopping_on_error():
                self._working.enter_context(work())

    def share(self) -> None:
        """See `Hold.share`."""
        if self._hold:
            self._hold.share()

    def stop(self) -> None:
        with self._stopping:
            self._drain()
            if self._hold:
                self._hold.release()
            if self in _open:
                _open.remove(self)

    @contextmanager
    def stopping_on_error(self) -> Iterator[None]:
        try:
            yield
        except BaseException:
            self.stop()
            raise

    def _drain(self) -> None:
        with self._stopping:
            self._working.close()

    def _enter_fork(self) -> None:
        """Resets a forked child, so that the server and the worker still belong to the parent."""
        if self._hold:
            self._hold.forget()
        _of_parent.append(self._working)
        work, self._deferred, self._hold = self._deferred, None, None
        self._working, self._stopping = ExitStack(), threading.RLock()
        process.after_gunicorn_boot(lambda: self.run(work) if work else watch_signals())


def _after_fork() -> None:
    for one in list(_open):
        one._enter_fork()


def _before_exit() -> None:
    """Drains the workers. The server lingers briefly, so that a reloaded process can reuse it."""
    for one in list(_open):
        one._drain()


process.at_exit(_before_exit)
if IS_POSIX:
    os.register_at_fork(after_in_child=_after_fork)


def _schema_of(database_url: str) -> str:
    """Returns the schema of the application's own tables, as far as the URL reveals it."""
    query = dict(parse_qsl(database_url.partition("?")[2]))
    option = re.search(r"search_path=(\S+)", query.get("options", ""))
    path = query.get("search_path") or (option[1] if option else "public")
    return query.get("schema") or path.split(",")[0]
