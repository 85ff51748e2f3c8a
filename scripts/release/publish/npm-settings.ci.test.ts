import assert from "node:assert/strict";
import { it } from "node:test";

import { aDirectory } from "../../../packages/server/test/a-directory.ts";
import { checkNpmSettings } from "./npm-settings.ts";

const OWN = "http://127.0.0.1:1/";

for (const [npmrc, destinations, refusal] of [
  ["", {}, undefined],
  [`registry=${OWN}`, {}, /would be public/],
  [`@baton:registry=${OWN}`, {}, /would be public/],
  [`registry=${OWN}`, { npmRegistry: OWN }, undefined],
  ["dry-run=true", { npmRegistry: OWN }, /dry run/],
] as const) {
  it(`${refusal ? "refuses" : "allows"} a release with "${npmrc}" in .npmrc`, async (t) => {
    const cwd = aDirectory(t, { ".npmrc": npmrc, global: "update-notifier=false" });
    const env = { PATH: process.env["PATH"], HOME: cwd, npm_config_globalconfig: `${cwd}/global` };

    const checked = checkNpmSettings(destinations, { cwd, env });

    await (refusal ? assert.rejects(checked, refusal) : checked);
  });
}
