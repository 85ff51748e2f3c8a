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
    const clients = hostsOf(url, {}).map(({ ways }) => new pg.Client(ways[0]));

    assert.deepEqual(
      clients.map(({ host, password, database }) => [host, password, database]),
      ["a", "b"].map((host) => [host, "12#ab", "shop"]),
    );
  });
}
