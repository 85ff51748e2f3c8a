import assert from "node:assert/strict";
import { it } from "node:test";

import { openBucket } from "../../src/values/dispatch/bucket.ts";
import { aReceiver } from "../notifications/a-receiver.ts";

const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: "id",
  AWS_SECRET_ACCESS_KEY: "key",
  AWS_EC2_METADATA_DISABLED: "true",
};

for (const [element, parameter] of [
  ["Generation", "generation"],
  ["VersionId", "versionId"],
] as const)
  it(`reads a deleted object from a bucket that lists its ${element}`, async (t) => {
    const before = { ...process.env };
    Object.assign(process.env, CREDENTIALS);
    t.after(() => {
      for (const name of Object.keys(CREDENTIALS)) Reflect.deleteProperty(process.env, name);
      Object.assign(process.env, before);
    });
    const storage = await aReceiver(t);
    storage.answer(({ url }, response) => {
      const { pathname, searchParams: query } = new URL(url, storage.url);
      const version = `<Version><Key>value</Key><${element}>17</${element}></Version>`;
      if (query.has("versions")) response.end(`<ListBucketResult>${version}</ListBucketResult>`);
      else if (!pathname.endsWith("/value")) response.end();
      else if (query.get(parameter) === "17") response.end("the input");
      else response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    });
    const endpoint = new URL(storage.url).origin;
    const bucket = await openBucket({ bucket: "bucket", prefix: "", endpoint, region: "auto" });
    t.after(() => bucket.close());

    const found = await bucket.get("value");

    assert.equal(Buffer.from(found ?? new Uint8Array()).toString(), "the input");
  });
