import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkMessageTemplate } from "./message-template.ts";
import { composeMessage, type NotificationGroup } from "./notification.ts";

const GROUP: NotificationGroup = {
  namespaceId: 1,
  rule: "dead",
  channel: "ops",
  event: "job_dead",
  subject: "send-mail",
  count: 2,
  firstAt: new Date(0),
  lastAt: new Date(1_000),
  jobIds: [],
  reason: undefined,
};
const JOBS = [{ id: "j1", error: { code: "refused", message: "<!channel> & more\nlines" } }];

describe("composeMessage", () => {
  it("fills the templates of the rule", () => {
    const { title, text } = composeMessage(GROUP, "shop", JOBS, "email", {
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

    const usual = composeMessage(GROUP, "shop", JOBS, "slack");
    const own = composeMessage(GROUP, "shop", JOBS, "slack", templates);

    assert.match(usual.text, /refused: &lt;!channel&gt; &amp; more/);
    assert.equal(own.text, "<https://example.com|Runbook> &lt;!channel&gt; &amp; more\nlines");
  });

  it("uses the usual text where a template cannot be filled", () => {
    const { title } = composeMessage(GROUP, "shop", [], "email", { title: "${jobs[0].id > 1}" });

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
