import { memo, type ReactNode } from "react";

import type { CallEntry } from "../../../../sdk/src/chat/protocol.ts";
import type { Answer } from "../../chat/fold-answer.ts";
import { type Tokens, tokensOf, type Turn } from "../../chat/fold-turns.ts";
import type { Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { durationText } from "../../parts/time-text.ts";
import { Time } from "../../parts/time.tsx";
import { Fold, LongText, Parts } from "./message-view.tsx";
import styles from "./conversation.module.css";

interface TurnViewProps {
  readonly turn: Turn;
  /** What an open turn has written so far. */
  readonly live: Answer | undefined;
  /** Only while the turn goes on. */
  readonly run: Run | undefined;
}

export const TurnView = memo(function TurnView({ turn, live, run }: TurnViewProps) {
  const { number, replacedBy, calls } = turn;
  const answer = live?.parts ?? turn.answer;
  const state = stateOf({ turn, live, run });
  const models = new Set(calls.map(({ model }) => model).filter((model) => model !== ""));
  const tokens = tokensOf(calls);
  const cause = calls.at(-1)?.error;
  return (
    <article
      className={`${styles.turn} ${replacedBy === undefined ? "" : styles.replaced}`}
      aria-label={`Turn ${number}`}
    >
      <header>
        <h2>Turn {number}</h2>
        <StateMark state={state} />
        {replacedBy !== undefined && <strong>replaced by turn {replacedBy}</strong>}
        <span className={styles.facts}>
          {models.size > 0 && <span>{visibleText([...models].join(", "))}</span>}
          {tokens !== undefined && <span>{tokensText(tokens)}</span>}
        </span>
      </header>
      <div className={styles.question}>
        <h3>User</h3>
        <Parts parts={turn.question} place={`the question of turn ${number}`} run={undefined} />
      </div>
      {answer.length > 0 && (
        <div className={styles.answer}>
          <h3>Assistant</h3>
          <Parts parts={answer} place={`turn ${number}`} run={run} />
        </div>
      )}
      {state === "failed" && (
        <Note look="bad" title="The turn has failed">
          <LongText text={cause ?? "No model call has reported an error. See the steps."} />
        </Note>
      )}
      {state === "retrying" && live?.retryAt !== undefined && (
        <Note look="warning" title="The model call has failed">
          {cause !== undefined && <LongText text={cause} />}
          <p>
            Next attempt: <Time at={live.retryAt} />
          </p>
        </Note>
      )}
      <Prompts turn={turn} />
    </article>
  );
});

export function isOpen({ state }: Turn): boolean {
  return state === "running" || state === "waiting" || state === "retrying";
}

export function tokensText({ input, output }: Tokens): string {
  return `${numberText(input)} tokens in, ${numberText(output)} out`;
}

/** The entries of a turn tell neither of a retry, nor of a wait for approvers, nor of the end of its run. */
function stateOf({ turn, live, run }: TurnViewProps): string {
  if (!isOpen(turn)) return turn.state;
  if (run === undefined) return "interrupted";
  if (live === undefined) return turn.state;
  if (live.retryAt !== undefined) return "retrying";
  const isWaiting = live.parts.some((part) => part.kind === "call" && part.fate === "waiting");
  return isWaiting ? "waiting" : "running";
}

function Prompts({ turn: { instructions, calls } }: { readonly turn: Turn }): ReactNode {
  if (calls.length === 0) return null;
  const failedCount = calls.filter(({ error }) => error !== undefined).length;
  const callsTitle = `${calls.length} model ${calls.length === 1 ? "call" : "calls"}`;
  return (
    <div className={styles.prompts}>
      {instructions.map(
        ({ text, isChanged }, index) =>
          (text !== "" || isChanged) && (
            <Fold key={index} title={<>Instructions {isChanged && <strong>changed</strong>}</>}>
              <LongText text={text || "None."} />
            </Fold>
          ),
      )}
      <Fold title={failedCount > 0 ? `${callsTitle}, ${failedCount} failed` : callsTitle}>
        <ol>
          {calls.map((call, index) => (
            <li key={index}>
              <LongText text={callText(call)} />
            </li>
          ))}
        </ol>
      </Fold>
    </div>
  );
}

function callText(call: CallEntry): string {
  const { step, provider, model, durationMs, error, finishReason } = call;
  const tokens = tokensOf([call]);
  const facts = [step, `${provider} ${model}`.trim(), durationText(durationMs)];
  return [...facts, tokens && tokensText(tokens), error ?? finishReason]
    .filter(Boolean)
    .join(" · ");
}
