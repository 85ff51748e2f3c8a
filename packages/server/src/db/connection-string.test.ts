import assert from "node:assert/strict";
import { it } from "node:test";

import pg from "pg";

import { hostsOf } from "./connection-string.ts";

for (const url of [
  "postgres://app:12#ab@a:1,b:1/shop",
  "postgres://app:12%23ab@a:1,b:1/shop",
  "postgres://app@a:1,b:1/shop?password=12#ab&sslmode=disable",
]) {
  it(`keeps the # of a password, as psql does: ${url}`, () => {
    const clients = hostsOf(url, {}).map((host) => new pg.Client(host.url));

    assert.deepEqual(
      clients.map(({ host, password, database }) => [host, password, database]),
      ["a", "b"].map((host) => [host, "12#ab", "shop"]),
    );
  });
}

for (const [url, expected] of Object.entries({
  "postgresql+asyncpg://app:p%40@a:1/shop?ssl=require": ["a:1 app p@ shop true"],
  "postgresql+psycopg://app:p@/shop?host=a:1&host=b:2&sslmode=disable": [
    "a:1 app p shop false",
    "b:2 app p shop false",
  ],
  "postgresql+psycopg2://app:p@/shop?host=/run/pg&port=1": ["/run/pg:1 app p shop false"],
  "postgresql+psycopg://app:p q%2F@a:1/shop": ["a:1 app p q/ shop true"],
  "postgresql://app:p@a:1/shop?ssl=disable": ["a:1 app p shop false"],
  "postgresql://app:p@:1/shop?host=/run/pg": ["/run/pg:1 app p shop false"],
  "postgresql://app:p@/shop?host=a,b&port=1,2": ["a:1 app p shop true", "b:2 app p shop true"],
  "postgresql://app:p@/shop?host=a:1&host=b:2": ["a:1 app p shop true", "b:2 app p shop true"],
  "postgresql://app:p@a:1/shop?sslaccept=accept_invalid_certs": ["a:1 app p shop true"],
  "postgis://app:p@[::1]:1/shop": ["::1:1 app p shop true"],
  "host=::1 port=1 user=app password='p #' dbname=shop": ["::1:1 app p # shop true"],
})) {
  it(`reads ${url}`, () => {
    const clients = hostsOf(url, {}).map((host) => new pg.Client(host.url));

    assert.deepEqual(
      clients.map(
        (one) =>
          `${one.host}:${one.port} ${one.user} ${one.password} ${one.database} ${one.ssl ? "true" : "false"}`,
      ),
      expected,
    );
  });
}

for (const [url, mode] of Object.entries({
  "postgres://db/shop": "require",
  "postgres://db/shop?sslmode=allow": "require",
  "postgres://db/shop?sslmode=prefer": "require",
  "postgres://db/shop?sslmode=disable": "disable",
  "postgres://localhost/shop?host=db": "require",
  "postgres://127.0.0.1.example.com/shop": "require",
  "postgres://localhost/shop": "prefer",
  "postgres://[::1]/shop": "prefer",
  "postgres://localhost/shop?sslmode=require": "require",
  "postgres://localhost/shop?host=/run/pg": "disable",
})) {
  it(`connects to ${url} with sslmode=${mode}`, () => {
    const modes = hostsOf(url, {}).map((host) => new URL(host.url).searchParams.get("sslmode"));

    assert.deepEqual(modes, [mode]);
  });
}

it("ignores a missing client certificate where no TLS is asked for", () => {
  const url = "postgres://app@a/shop";

  assert.deepEqual(hostsOf(url, { PGSSLCERT: "/missing", PGSSLKEY: "/missing" }), hostsOf(url, {}));
});
