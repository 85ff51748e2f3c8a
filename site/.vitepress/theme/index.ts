import type { Theme } from "vitepress";
import DefaultTheme from "vitepress/theme-without-fonts";
import { h, type VNode } from "vue";

import { SearchBox } from "./search-box.ts";
import "./theme.css";

export default {
  extends: DefaultTheme,
  Layout: (): VNode =>
    h(DefaultTheme.Layout, null, { "nav-bar-content-before": () => h(SearchBox) }),
} satisfies Theme;
