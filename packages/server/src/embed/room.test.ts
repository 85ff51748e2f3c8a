import assert from "node:assert/strict";
import { it } from "node:test";

import { roomWithin } from "./room.ts";

it("leaves the application half of any limit from 17, and four pools of three", () => {
  for (let limit = 17; limit <= 500; limit += 1) {
    const { serverCount, connectionsMax } = roomWithin(limit, 4, 4);
    assert(serverCount >= 1 && connectionsMax >= 5, `a server works with ${limit}`);
    assert(limit - serverCount * connectionsMax >= Math.max(12, limit / 2), `room with ${limit}`);
  }
});

it("takes what the settings say within PostgreSQL's default limit, or if they were raised", () => {
  assert.deepEqual(roomWithin(97, 4, 4), { serverCount: 4, connectionsMax: 11 });
  assert.deepEqual(roomWithin(40, 6, 4), { serverCount: 6, connectionsMax: 11 });
  assert.deepEqual(roomWithin(40, 1, 20), { serverCount: 1, connectionsMax: 27 });
});
