import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

import { licensesPlugin } from "../../scripts/build/notices.ts";

export default defineConfig({
  // Relative addresses: the pages work below any path of a proxy.
  base: "./",
  plugins: [react(), licensesPlugin],
  build: {
    outDir: "../server/ui/dist",
    emptyOutDir: true,
    // The content security policy allows files of the server only.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    target: "baseline-widely-available",
  },
});
