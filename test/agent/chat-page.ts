/** A tab with the page of the example agent. */
import assert from "node:assert/strict";

import type { aBrowser } from "../../packages/dashboard/test/a-browser.ts";

type Page = Awaited<ReturnType<Awaited<ReturnType<typeof aBrowser>>["newPage"]>>;

export class ChatPage {
  readonly page: Page;

  constructor(page: Page) {
    this.page = page;
  }

  async say(text: string): Promise<void> {
    await this.idle();
    await this.page.getByLabel("Message", { exact: true }).fill(text);
    await this.press("Send");
  }

  press(name: string): Promise<void> {
    return this.page.getByRole("button", { name, exact: true }).last().click();
  }

  /** Fails if the text is there twice. */
  sees(text: string | RegExp): Promise<void> {
    return this.page.getByRole("log").getByText(text, { exact: true }).waitFor();
  }

  idle(): Promise<void> {
    return this.page.locator('[aria-busy="false"]').waitFor();
  }

  /** Each question, text and tool call, and how a turn has ended early. */
  async transcript(): Promise<string[]> {
    await this.idle();
    const lines = await this.page.locator("article p, .tool h3, footer span").allInnerTexts();
    return lines.map((line) => line.trim().replace("\n", ": "));
  }

  /** Also after a reload. */
  async shows(lines: readonly string[]): Promise<void> {
    assert.deepEqual(await this.transcript(), lines);
    await this.page.reload();
    assert.deepEqual(await this.transcript(), lines);
  }
}
