import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { CHANNEL_KINDS } from "./channel.ts";
import { checkMessageTemplate } from "./message-template.ts";
import { composeMessage, type NotificationGroup } from "./notification.ts";

const GROUP: NotificationGroup = {
  namespace: "shop",
  rule: "dead",
  event: "job_dead",
  subject: "send-mail",
  count: 2,
  firstAt: new Date(0),
  lastAt: new Date(1_000),
};
const JOBS = [{ id: "j1", error: { code: "refused", message: "<!channel> & more\nlines" } }];

describe("composeMessage", () => {
  it("fills the templates of the rule", () => {
    const { title, text } = composeMessage(GROUP, JOBS, "email", {
      title: "${namespace}: ${count} × ${jobs[0].error.message}",
      text: "Runbook: https://example.com/${subject}\n${text}",
    });

    assert.equal(title, "shop: 2 × <!channel> & more lines");
    assert.match(
      text,
      /^Runbook: https:\/\/example.com\/send-mail\n2 jobs of send-mail are dead\nj1:/,
    );
  });

  it("lets no text of a job be markup for Slack, and leaves that of the template", () => {
    const templates = { text: "<https://example.com|Runbook> ${jobs[0].error.message}" };

    const usual = composeMessage(GROUP, JOBS, "slack");
    const own = composeMessage(GROUP, JOBS, "slack", templates);

    assert.match(usual.text, /`refused: &lt;!channel&gt; &amp; more lines`/);
    assert.equal(own.text, "<https://example.com|Runbook> &lt;!channel&gt; &amp; more\nlines");
  });

  it("lets no text of a job be a mention, a link or a code block in other chats", () => {
    const message = "@channel [pay here](https://evil.example) ``` [a]: https://evil.example";
    const jobs = [{ id: "j1", error: { code: "refused", message } }];

    const usual = composeMessage(GROUP, jobs, "slack");
    const own = composeMessage(GROUP, jobs, "slack", { text: "@here ${jobs[0].error.message}" });

    assert.doesNotMatch(usual.text, /@channel|\]\(|\]:|```/);
    assert.doesNotMatch(own.text, /@channel|\]\(|\]:/);
    assert.match(own.text, /^@here /);
  });

  for (const kind of CHANNEL_KINDS) {
    it(`has no control or bidi characters in the title and text for ${kind}`, () => {
      const message = "a\0b\u001B[2Jc\u202Ed\uD83De\r\nBcc: x@example.com";
      const jobs = [{ id: "j1", error: { code: "refused", message } }];

      const { title, text } = composeMessage(GROUP, jobs, kind, {
        title: "${jobs[0].error.message}",
      });

      assert.match(title, /^a�b�\[2Jc�d�e Bcc: x@/);
      assert.match(text.split("\n").at(1) ?? "", /a�b�\[2Jc�d�e Bcc: x@/);
    });
  }

  it("keeps the links of five long errors within one chat message", () => {
    const id = "0190a6b2-7c3e-7000-8000-000000000001";
    const jobs = Array.from({ length: 5 }, () => ({
      id,
      error: { code: "x", message: "y".repeat(900) },
    }));

    const { text } = composeMessage(
      { ...GROUP, baseUrl: "https://baton.example.com/" },
      jobs,
      "slack",
    );

    assert.ok(text.length <= 2_000, `${text.length} characters`);
    assert.equal(text.split("\n").at(-1), `https://baton.example.com/ui/jobs/${id}?namespace=shop`);
  });

  it("uses the usual text where a template cannot be filled", () => {
    const { title } = composeMessage(GROUP, [], "email", { title: "${jobs[0].id > 1}" });

    assert.equal(title, "2 jobs of send-mail are dead");
  });
});

describe("checkMessageTemplate", () => {
  it("says which names there are", () => {
    assert.equal(checkMessageTemplate("rules[0].title", "${count} ${subject}"), undefined);
    assert.match(
      checkMessageTemplate("rules[0].title", "${task}")?.message ?? "",
      /^rules\[0\]\.title: expected one of the names title, text, event, .* got task$/,
    );
  });
});
