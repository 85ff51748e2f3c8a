/** @type {import("next").NextConfig} */
export default {
  // For a container. After the build, `baton standalone` adds the files of Baton's server.
  output: process.env.STANDALONE ? "standalone" : undefined,
  // Baton starts its server from its own files, so it cannot be bundled.
  serverExternalPackages: ["@baton/server", "@baton/sdk"],
  // The dashboard is at `ui/`. Next.js would redirect to `ui`, and Baton back again.
  skipTrailingSlashRedirect: true,
  agentRules: false,
  // Fast Refresh can miss an edit that coincides with a request, and the worker would keep the old code.
  experimental: { turbopackServerFastRefresh: false, agentUpgrade: false },
};
