"""Derives the embedded server's database login from Django's connection."""

from contextlib import closing
from typing import Any
from urllib.parse import quote, urlencode

from django.core.exceptions import ImproperlyConfigured
from django.db import connections

from . import settings

# Django's demands for security must hold for the embedded server's connections too.
_TLS_PARAMETERS = (
    *("sslmode", "sslrootcert", "sslcert", "sslkey", "sslcertmode", "sslcrl", "sslcrldir"),
    *("ssl_min_protocol_version", "ssl_max_protocol_version", "channel_binding", "gssencmode"),
)
_LOGIN_PARAMETERS = ("require_auth", "requirepeer")
# Earlier releases did not set a role, so the login owns their schema. Return no role if the role
# could not use that schema.
_ROLE = """
    select role from coalesce(%s, nullif(current_user, session_user)) as role
     where not exists (select from pg_namespace
                        where nspname = 'baton' and not pg_has_role(role, nspowner, 'usage'))"""


def login_options() -> dict[str, Any]:
    """Reads the login from a real connection, as libpq also uses service files, .pgpass and env."""
    database: Any = connections[settings.outbox_database()]
    with _connect(database) as connection, connection.cursor() as cursor:
        info = connection.info
        given = getattr(info, "dsn_parameters", None) or info.get_parameters()  # psycopg 2 or 3
        if "," in given.get("host", ""):
            raise ImproperlyConfigured('With several hosts, set BATON["embed"]["database_url"].')
        tls = {it: given[it] for it in _TLS_PARAMETERS if it in given}
        if tls.get("sslmode", "prefer") in ("allow", "prefer"):
            # Under these modes libpq tries both ways. The server gets the one that has worked.
            is_encrypted = getattr(connection, "pgconn", info).ssl_in_use  # psycopg 3 or 2
            tls["sslmode"] = "require" if is_encrypted else "disable"
        if password := database.settings_dict["OPTIONS"].get("sslpassword"):
            tls["sslpassword"] = password  # libpq does not report it.
        query = {"host": info.host, "port": info.port, **({} if info.host[0] == "/" else tls)}
        query.update({it: given[it] for it in _LOGIN_PARAMETERS if it in given})
        cursor.execute(_ROLE, [database.settings_dict["OPTIONS"].get("assume_role")])
        if (row := cursor.fetchone()) and row[0]:
            query["options"] = "-c role=" + row[0].replace("\\", "\\\\").replace(" ", "\\ ")
        login = ":".join(quote(one, safe="") for one in (info.user, info.password) if one)
        path = f"{quote(info.dbname)}?{urlencode(query, quote_via=quote)}"
        return {
            "database_url": f"postgresql://{login}@localhost/{path}",
            "database_password": (lambda: _password(database)) if info.password else None,
        }


def _password(database: Any) -> str:
    """Returns the current password. IAM backends make a new token on each call.

    If Django has no password, libpq may have read one from a file, so ask a connection.
    """
    if password := database.get_connection_params().get("password"):
        return str(password)
    with _connect(database) as connection:
        return str(connection.info.password)


def _connect(database: Any) -> Any:
    return closing(database.Database.connect(**database.get_connection_params()))
