/** @type {import("next").NextConfig} */
export default {
  // Baton starts its server from its own files, so it cannot be bundled.
  serverExternalPackages: ["@baton/server", "@baton/sdk"],
  // The dashboard is at `ui/`. Next.js would redirect to `ui`, and Baton back again.
  skipTrailingSlashRedirect: true,
  agentRules: false,
};
