import path from "node:path";

/** @type {import("next").NextConfig} */
export default {
  // The SDK's sources are outside this folder. An app that installs `@baton/sdk` needs no setting.
  turbopack: { root: path.join(import.meta.dirname, "../../..") },
  devIndicators: false,
  agentRules: false,
};
