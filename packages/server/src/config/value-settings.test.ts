import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readConfig } from "./config.ts";

describe("the settings of large values", () => {
  it("store up to 100 MiB in PostgreSQL by default", () => {
    const { valueBytesMax, valueBucket } = readConfig({});

    assert.deepEqual([valueBytesMax, valueBucket], [100 * 1024 * 1024, undefined]);
  });

  it("keep a lowered payload limit in force, unless large values are turned on", () => {
    const lowered = { BATON_PAYLOAD_BYTES_MAX: "1048575" };

    assert.equal(readConfig(lowered).valueBytesMax, 0);
    assert.equal(readConfig({ ...lowered, BATON_VALUE_BYTES_MAX: "5000000" }).valueBytesMax, 5e6);
  });

  for (const [store, prefix] of [
    ["s3://data", ""],
    ["s3://data/", ""],
    ["s3://data/a", "a"],
    ["s3://data/a/b.c/", "a/b.c"],
  ]) {
    it(`read the bucket and prefix of ${store}`, () => {
      const expected = { bucket: "data", prefix, endpoint: undefined, region: undefined };

      assert.deepEqual(readConfig({ BATON_VALUE_STORE: store }).valueBucket, expected);
    });
  }

  it("always give a custom endpoint a region", () => {
    const custom = { BATON_VALUE_STORE: "s3://data", BATON_S3_ENDPOINT: "http://127.0.0.1:8333" };

    const regions = [{}, { AWS_REGION: "a" }, { AWS_REGION: "a", BATON_S3_REGION: "b" }].map(
      (more) => readConfig({ ...custom, ...more }).valueBucket?.region,
    );

    assert.deepEqual(regions, ["us-east-1", "a", "b"]);
  });

  for (const [name, value, message] of [
    ["BATON_VALUE_STORE", "s3://", /must be postgresql or s3:.*got "s3:/],
    ["BATON_VALUE_STORE", "s3://data/../other", /must be postgresql or s3:/],
    ["BATON_VALUE_STORE", "s3://id:secret@data", /bucket\/prefix$/],
    ["BATON_S3_ENDPOINT", "http://id:secret@localhost", /must have no user or password$/],
    ["BATON_S3_ENDPOINT", "localhost:8333", /must be an http or https URL/],
    ["BATON_S3_ENDPOINT", "http://localhost", /needs BATON_VALUE_STORE/],
    ["BATON_S3_REGION", "eu west", /must be a region/],
  ] as const) {
    it(`refuse ${name}=${value}`, () => {
      assert.throws(() => readConfig({ [name]: value }), { code: "invalid_config", message });
    });
  }
});
