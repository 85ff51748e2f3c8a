/** The SDK's React hook. It is tested here, where React DOM and a browser are. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";

import { build } from "esbuild";

import { testCleanup } from "../../server/test/suite.ts";
import { aChat, chat, GRANT } from "../../server/test/web/a-chat.ts";
import { aBrowser, whyNoBrowser } from "./a-browser.ts";

const PAGE = `
  import { createElement as h, StrictMode } from "react";
  import { hydrateRoot } from "react-dom/client";
  import { renderToString } from "react-dom/server";
  import { connectRun } from "@baton/sdk/browser";
  import { useStream } from "@baton/sdk/react";

  function Answer({ run }) {
    const { chunks, status } = useStream(run, "echo");
    return status + ":" + chunks.join();
  }
  const main = document.querySelector("main");
  const app = (run) => h(StrictMode, null, h(Answer, { run }));
  window.run = connectRun(OPTIONS);
  document.title = main.innerHTML = renderToString(app(window.run));
  const root = hydrateRoot(main, app(window.run));
  window.leave = () => root.render(app(undefined));
`;

describe("useStream", { skip: whyNoBrowser() ?? false }, () => {
  it("hydrates under StrictMode, and shows each chunk once on another origin", async (t) => {
    const cleanup = testCleanup(t);
    const { client, url } = await aChat(cleanup);
    const { token } = await client.tokens.create((await client.runs.start(chat, null)).id, GRANT);
    const { outputFiles } = await build({
      stdin: { contents: PAGE, resolveDir: import.meta.dirname },
      define: { OPTIONS: JSON.stringify({ url, token }) },
      conditions: ["source"],
      bundle: true,
      write: false,
    });
    const site = createServer((_request, response) =>
      response.setHeader("content-type", "text/html").end("<main></main>"),
    ).listen(0, "127.0.0.1");
    await once(site, "listening");
    cleanup.after(() => site.close().closeAllConnections());
    const browser = await aBrowser();
    cleanup.after(() => browser.close());
    const page = await browser.newPage();
    const errors: Error[] = [];
    page.on("pageerror", (error) => errors.push(error));
    await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
    await page.addScriptTag({ content: outputFiles[0]?.text ?? "" });

    for (const [action, text] of [
      ['run.ask({ name: "say", payload: "a" })', "live:a"],
      ['run.send({ name: "say", payload: "bye" })', "ended:a"],
      ["leave()", "connecting:"],
    ] as const) {
      await page.evaluate(action);
      await page.getByText(text, { exact: true }).waitFor();
    }

    assert.equal(await page.title(), "connecting:");
    assert.deepEqual(errors, []);
  });
});
