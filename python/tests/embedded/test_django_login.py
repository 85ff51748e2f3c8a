"""The embedded server connects as Django does."""

import os

import pytest

psycopg = pytest.importorskip("psycopg")

SITE = """
import sys, django
django.setup()
from django.core.wsgi import get_wsgi_application
from mails import mail
get_wsgi_application()
for line in sys.stdin:
    print("result", mail.enqueue().result())
"""
TASKS = "from batonq import task\n@task\ndef mail(): return 'sent'"


def test_it_assumes_the_role_and_follows_the_password_file(
    postgres, database, start, monkeypatch, tmp_path
):
    role, passfile = f"shop_{os.urandom(4).hex()}", tmp_path / "passfile"
    with psycopg.connect(database, autocommit=True) as admin:
        admin.execute(f"create role {role}; create user {role}_login noinherit in role {role}")
        admin.execute(f"alter database {admin.info.dbname} owner to {role}")
        own = {
            **{"ENGINE": "django.db.backends.postgresql", "NAME": admin.info.dbname},
            **{"HOST": postgres["host"], "PORT": admin.info.port, "USER": f"{role}_login"},
            "OPTIONS": {"passfile": str(passfile), "assume_role": role},
        }
        (tmp_path / "mails.py").write_text(TASKS)
        (tmp_path / "settings.py").write_text(
            'INSTALLED_APPS = ["batonq.django"]; BATON = {"embed": {"tasks": ["mails"]}}\n'
            f"DATABASES = dict(default={own})"
        )
        monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")
        passfile.touch(0o600)
        site = None

        for password in ("one", "two"):
            passfile.write_text(f"*:*:*:*:{password}\n")
            admin.execute(f"alter role {role}_login password '{password}'")
            sessions = f"pg_stat_activity where usename = '{role}_login'"
            admin.execute(f"select pg_terminate_backend(pid, 5000) from {sessions}")
            site = site or start("-c", SITE)
            print(file=site.stdin, flush=True)
            assert site.expect("result sent")

        owners = "select nspowner::regrole::text from pg_namespace where nspname ~ '^baton'"
        assert admin.execute(owners).fetchall() == [(role,), (role,)]
