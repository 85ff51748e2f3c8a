/** scripts/site/ensure-site.ts fills `dist/build`, and then runs VitePress. */
import { readFileSync } from "node:fs";

import { slug } from "github-slugger";
import { defineConfig, type DefaultTheme, type MarkdownRenderer } from "vitepress";

import { licensesPlugin } from "../../scripts/build/notices.ts";

const facts: { readonly version: string; readonly sidebar: DefaultTheme.SidebarItem[] } =
  JSON.parse(readFileSync("dist/build/facts.json", "utf8"));
const API = [
  { text: "TypeScript API", link: "/api/typescript/" },
  { text: "Python API", link: "/api/python" },
];

export default defineConfig({
  title: "Baton",
  description:
    "The manual of Baton: background jobs, schedules and durable workflows on PostgreSQL",
  base: "/docs/",
  srcDir: "dist/build/pages",
  srcExclude: ["public/**"],
  outDir: "dist/build/html",
  cacheDir: "dist/build/cache",
  metaChunk: true,
  // The docs gate and the site's test check links, and their anchors too.
  ignoreDeadLinks: true,
  router: { prefetchLinks: false },
  head: [["link", { rel: "icon", href: "/docs/icon.svg" }]],
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    theme: { light: "github-light-default", dark: "github-dark-default" },
    config: keepTextFromVue,
  },
  vite: { plugins: [licensesPlugin] },
  vue: { template: { transformAssetUrls: false } },
  themeConfig: {
    logo: "/icon.svg",
    siteTitle: `Baton ${facts.version}`,
    nav: [
      { text: "API", items: API },
      { text: "Dashboard", link: "/../ui/", target: "_self" },
    ],
    sidebar: [...facts.sidebar, { text: "API", items: API }],
    outline: [2, 3],
    notFound: { quote: "This version of the manual has no such page. Try the search." },
  },
});

/** The pages are plain Markdown: `{{` and `<job>` are text, and a picture is a file of the site. */
function keepTextFromVue(markdown: MarkdownRenderer): void {
  const { rules } = markdown.renderer;
  const edit = (rule: string, change: (html: string) => string): void => {
    const render = rules[rule];
    rules[rule] = (...args) => change(render?.(...args) ?? "");
  };
  for (const rule of ["text", "code_inline", "code_block"])
    edit(rule, (html) => html.replaceAll("{{", "&#123;&#123;"));
  edit("html_inline", (html) =>
    /^<(!--|\/?(a|br|kbd|sub|sup)\b)/.test(html) ? html : markdown.utils.escapeHtml(html),
  );
  edit("image", (html) => html.replace('src="/', 'src="/docs/'));
}
