"""The counterpart of login-program.ts."""

import os
import sys
from pathlib import Path

import psycopg
from sqlalchemy import make_url

from batonq import BatonError, embed_baton, task


@task(name="who")
def who():
    return os.environ.get("APP_NAME", "done")


def commit(url):
    with psycopg.connect(url) as tx:
        return baton.enqueue(who, {}, tx=tx)


url, file = os.environ["APP_DATABASE"], os.environ.get("APP_PASSWORD_FILE")
with embed_baton(
    database_url=make_url(url) if url.startswith("postgresql+") else url,
    database_password=file and Path(file).read_text,
    tasks=[who],
) as baton:
    print(baton.address, flush=True)
    for line in map(str.strip, sys.stdin):
        try:
            print((commit(line) if line else who.enqueue()).result(), flush=True)
        except BatonError as error:
            print(error, flush=True)
