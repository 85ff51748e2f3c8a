import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { containerInput } from "./input.ts";
import { permissionCheck, type ContainerOptions } from "./permissions.ts";

const DIGEST = `sha256:${"a".repeat(64)}`;

const check = (options: Partial<ContainerOptions>, input: object) =>
  permissionCheck({ allowedImages: ["*"], ...options })(
    containerInput.parse({ image: "busybox", ...input }),
  );

describe("the allowlist of images", () => {
  for (const [entry, image, canonical] of [
    ["busybox", "docker.io/library/busybox:latest", "docker.io/library/busybox:latest"],
    ["index.docker.io/busybox:latest", "library/busybox", "docker.io/library/busybox:latest"],
    ["acme/*", "acme/tools/one:2", "docker.io/acme/tools/one:2"],
    ["docker.io/*", "acme/one", "docker.io/acme/one:latest"],
    ["localhost:5000/*", "localhost:5000/one", "localhost:5000/one:latest"],
    ["acme/one:*", `acme/one:1@${DIGEST}`, `docker.io/acme/one@${DIGEST}`],
    [`acme/one:1@${DIGEST}`, `acme/one@${DIGEST}`, `docker.io/acme/one@${DIGEST}`],
    ["*", "0123456789ab", "docker.io/library/0123456789ab:latest"],
  ] as const) {
    it(`with ${entry} runs ${image} under its full name`, () => {
      assert.equal(check({ allowedImages: [entry] }, { image }).image, canonical);
    });
  }

  for (const [entry, image] of [
    ["busybox", "busybox:1"],
    ["busybox", "localhost/busybox"],
    ["busybox", `busybox:latest@${DIGEST}`],
    ["acme/*", "acme-evil/one"],
    ["acme/*", "evil.example/acme/one"],
    ["acme/*", "acme:5000/one"],
    ["acme/*", "acme"],
    ["acme/one:*", "acme/one-evil"],
    ["acme/one:*", "acme/one/evil"],
    ["registry.example/*", "registry.example.evil/one"],
    ["registry.example/*", "registry.example:5000/one"],
    [`acme/one@${DIGEST}`, "acme/one"],
  ] as const) {
    it(`with ${entry} refuses ${image}`, () => {
      assert.throws(() => check({ allowedImages: [entry] }, { image }), { code: "image_refused" });
    });
  }

  it("takes no text for an image that is none", () => {
    for (const image of ["", "acme/../evil", "acme//one", "Acme/one", "a\n", "a?b", "oci:/tmp/a"]) {
      assert.equal(containerInput.safeParse({ image }).success, false, image);
    }
  });
});

describe("the permissions of containers", () => {
  const mounts = { allowedMounts: ["/in", "/out:rw"] };
  const mount = (source: string, readOnly = true) => ({
    mounts: [{ source, target: "/data", readOnly }],
  });

  for (const [options, input] of [
    [{}, { privileged: true }],
    [{}, { network: "host" }],
    [{ allowedNetworks: ["bridge"] }, { network: "container:other" }],
    [{ cpusMax: 1 }, { cpus: 1.5 }],
    [{ memoryMegabytesMax: 64 }, { memoryMegabytes: 65 }],
    [{}, mount("/in")],
    [mounts, mount("/in", false)],
    [mounts, mount("/in/../etc")],
    [mounts, mount("/out/link")],
    [mounts, mount("/out:rw")],
    [{ kubernetes: {} }, { network: "none" }],
    [{ kubernetes: {} }, { network: "host" }],
    [{ kubernetes: {} }, { resultFrom: "stdout" }],
  ] as const) {
    it(`refuse ${JSON.stringify(input)} with ${JSON.stringify(options)}`, () => {
      assert.throws(() => check(options, input), { code: "container_refused" });
    });
  }

  it("give a job without limits the worker's", () => {
    const checked = check({ cpusMax: 2, memoryMegabytesMax: 64 }, { cpus: 1 });

    assert.partialDeepStrictEqual(checked, { cpus: 1, memoryMegabytes: 64 });
  });

  it("take only plain paths outside /baton as targets of mounts", () => {
    for (const target of ["/", "data", "/a,source=/etc", "/a/../baton", "/./baton", "/baton/a"]) {
      const input = { image: "busybox", mounts: [{ source: "/in", target }] };
      assert.equal(containerInput.safeParse(input).success, false, target);
    }
  });
});
