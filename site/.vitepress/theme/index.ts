import type { Theme } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { h, type VNode } from "vue";

import { movedTo } from "../../../packages/server/src/manual/moves.ts";
import { SearchBox } from "./search-box.ts";
import "./theme.css";

// Links to former places come from outside, so they always load a page. A build has no window.
if (typeof window !== "undefined") {
  const page = /\/docs\/([\w-]+)\.html$/.exec(location.pathname)?.[1];
  const moved = page === undefined ? undefined : movedTo(`${page}.md`, location.hash.slice(1));
  if (moved !== undefined) location.replace(moved.replace(".md", ".html"));
}

export default {
  extends: DefaultTheme,
  Layout: (): VNode =>
    h(DefaultTheme.Layout, null, { "nav-bar-content-before": () => h(SearchBox) }),
} satisfies Theme;
