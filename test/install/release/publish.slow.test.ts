/** The rules of publishing, with tiny artifacts and real registries. The tests are one history of releases. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { strToU8, zipSync } from "fflate";

import { aDirectory } from "../../../packages/server/test/a-directory.ts";
import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import {
  IMAGE_FILE,
  NPM_PACKAGES,
  readRelease,
  sealRelease,
  tarballName,
} from "../../../scripts/release/artifacts.ts";
import { run } from "../../../scripts/release/project.ts";
import { publish } from "../../../scripts/release/publish/publish.ts";
import { releasePython } from "../../../scripts/release/wheels.ts";
import { aPodman, type Podman } from "../../a-podman.ts";
import { lacksRegistries, someRegistries, type Registries } from "./registries.ts";

describe("publishing", { skip: lacksRegistries() }, () => {
  const cleanup = suiteCleanup();
  let podman: Podman;
  let registries: Registries;
  before(async () => {
    podman = await aPodman(cleanup);
    registries = await someRegistries(cleanup, podman);
  });

  /** No two have the same bytes. */
  async function aRelease(version: string, platform = "any") {
    const cwd = aDirectory(cleanup);
    const folder = { cwd, env: registries.env };
    mkdirSync(`${cwd}/package`);
    for (const name of NPM_PACKAGES) {
      writeFileSync(
        `${cwd}/package/package.json`,
        JSON.stringify({ name: `@baton/${name}`, version, description: cwd }),
      );
      await run(folder, "tar", "-czf", tarballName(name, version), "package");
    }
    const wheel = writeWheel(cwd, version.replace("-rc.", "rc"), platform, `Summary: ${cwd}`);
    await podman.cli("import", `${cwd}/${tarballName("sdk", version)}`, "tiny");
    await podman.cli("save", "--format=oci-archive", `--output=${cwd}/${IMAGE_FILE}`, "tiny");
    const release = sealRelease(cwd, { version, commit: "c" });
    const send = (env = {}) =>
      publish(release, registries.destinations, { cwd, env: { ...folder.env, ...env } });
    return { cwd, wheel, send };
  }

  async function npmTags(): Promise<unknown> {
    const response = await fetch(`${registries.destinations.npmRegistry}@baton%2fsdk`);
    return Object(await response.json())["dist-tags"];
  }

  async function imageDigest(tag: string): Promise<string | null> {
    const url = `http://${registries.destinations.image.replace("/", "/v2/")}/manifests/${tag}`;
    const headers = { accept: "application/vnd.oci.image.manifest.v1+json" };
    return (await fetch(url, { method: "HEAD", headers })).headers.get("docker-content-digest");
  }

  it("sends nothing of a prerelease that npm would make the latest", async () => {
    await assert.rejects((await aRelease("1.0.0-rc.1")).send(), /stable version first/);

    assert.equal(await imageDigest("1.0.0-rc.1"), null);
  });

  it("continues after a failure at each registry, but only with the same artifacts", async () => {
    const [first, rebuilt] = [await aRelease("1.9.0"), await aRelease("1.9.0")];

    await assert.rejects(first.send({ TWINE_PASSWORD: "wrong" }), /whl: .*repeat the command/s);
    await assert.rejects(rebuilt.send(), /other content:\n.*baton:1.9.0.*\nNothing/);
    await assert.rejects(first.send({ NPM_TOKEN: "" }), /sdk@1.9.0: .*repeat the command/s);
    assert.equal(await npmTags(), undefined);
    await first.send();
    await first.send({ NPM_TOKEN: "", TWINE_PASSWORD: "wrong" });

    assert.deepEqual(await npmTags(), { latest: "1.9.0" });
    await assert.rejects(rebuilt.send(), /other content:\n(.* here\n){7}Nothing/);
    await assert.rejects((await aRelease("1.9.0", "macosx_14_0_arm64")).send(), /no part of this/);
  });

  it("moves latest only for the highest stable version", async () => {
    for (const version of ["1.10.0", "2.0.0-rc.1", "1.9.1"]) await (await aRelease(version)).send();

    assert.deepEqual(await npmTags(), { latest: "1.10.0", next: "2.0.0-rc.1", previous: "1.9.1" });
    assert.equal(await imageDigest("latest"), (await imageDigest("1.10.0")) ?? "published");
  });

  it("takes no artifact of another commit, and none that changed after its test", async () => {
    const { cwd, wheel } = await aRelease("3.0.0");
    appendFileSync(wheel, "more");

    assert.equal(readRelease(cwd, "other"), undefined);
    assert.throws(() => readRelease(cwd, "c"), /has changed/);
  });

  it("knows beforehand what PyPI refuses", async (t) => {
    const lines = "Requires-Dist: a @ file:///a\nLicense-File: NOTICE\n\n[guide](../a.md)";
    const wheel = writeWheel(aDirectory(t), "1+local", "macosx_13_5_arm64", lines);
    const clone = { cwd: path.join(import.meta.dirname, "../../.."), env: process.env };

    await assert.rejects(
      run(clone, releasePython(), "python/wheels/pypi_rules.py", wheel),
      /version 1\+local.*platform tag.*RECORD.*not from PyPI.*relative link.*lacks NOTICE/s,
    );
  });
});

function writeWheel(folder: string, version: string, platform: string, lines: string): string {
  const file = `${folder}/batonq-${version}-py3-none-${platform}.whl`;
  const METADATA = strToU8(`Metadata-Version: 2.4\nName: batonq\nVersion: ${version}\n${lines}\n`);
  writeFileSync(
    file,
    zipSync({ [`batonq-${version}.dist-info`]: { METADATA, RECORD: strToU8("") } }),
  );
  return file;
}
