/** The chat page. It shows only what is in the run's stream, so a reload loses nothing. */
import { connectRun } from "@baton/sdk/browser";
import { useStream } from "@baton/sdk/react";
import { useState, type ReactNode } from "react";
import { createRoot } from "react-dom/client";

import { transcriptOf, type ChatEvent } from "./transcript.ts";

/** Set by web.ts. */
declare const BATON_URL: string;
const SUGGESTIONS = ["Where is order A17?", "Refund order A17"];

const conversation = new URLSearchParams(location.search).get("c") ?? crypto.randomUUID();
history.replaceState(null, "", `?c=${conversation}`);
const run = connectRun({ url: BATON_URL, token: () => post("/token") });

async function post(path: string, step = ""): Promise<string> {
  const query = new URLSearchParams({ conversation, step }).toString();
  const response = await fetch(`${path}?${query}`, { method: "POST" });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

function Chat(): ReactNode {
  const { chunks, status, error } = useStream<ChatEvent>(run, "chat");
  const [draft, setDraft] = useState("");
  const [problem, setProblem] = useState<string>();
  const [isSending, setIsSending] = useState(false);
  const isBusy = status !== "live" || (chunks.length > 0 && chunks.at(-1)?.type !== "done");
  const failure = problem ?? error?.message;

  function track(request: Promise<unknown>): void {
    setProblem(undefined);
    setIsSending(true);
    void request
      .catch((thrown: unknown) => setProblem(String(thrown)))
      .finally(() => setIsSending(false));
  }
  const say = (payload: string): void =>
    track(run.send({ name: "say", payload }).then(() => setDraft("")));

  return (
    <>
      <header>
        <h1>Shop assistant</h1>
        <output className={status}>{status}</output>
        <a href="/">New chat</a>
      </header>
      <main>
        <div role="log" aria-busy={isBusy}>
          {!isBusy && chunks.length === 0 && <h2>How can I help with your order?</h2>}
          {transcriptOf(chunks).map(({ kind, text, step, decision }, index) => (
            <div key={index} className={`entry ${kind}`}>
              {text}
              {decision !== undefined && <strong>{decision}</strong>}
              {step !== undefined && decision === undefined && (
                <fieldset disabled={isSending}>
                  <button className="primary" onClick={() => track(post("/approve", step))}>
                    Approve
                  </button>
                  <button onClick={() => track(post("/reject", step))}>Reject</button>
                </fieldset>
              )}
            </div>
          ))}
          {failure !== undefined && <div className="entry failure">{failure}</div>}
        </div>
      </main>
      <fieldset disabled={isSending || isBusy}>
        {SUGGESTIONS.map((text) => (
          <button key={text} onClick={() => say(text)}>
            {text}
          </button>
        ))}
      </fieldset>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          say(draft);
        }}
      >
        <input
          aria-label="Message"
          placeholder="Write a message"
          maxLength={4_000}
          value={draft}
          onChange={({ target }) => setDraft(target.value)}
        />
        <button className="primary" disabled={isSending || isBusy || draft.trim() === ""}>
          Send
        </button>
      </form>
    </>
  );
}

createRoot(document.body.appendChild(document.createElement("div"))).render(<Chat />);
