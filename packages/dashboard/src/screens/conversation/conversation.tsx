import { useCallback, useMemo, useState } from "react";

import { CALLS, TURN, TURNS } from "../../../../sdk/src/chat/protocol.ts";
import { foldAnswer, readChunk } from "../../chat/fold-answer.ts";
import { foldTurns, readCall, readTurnChange, tokensOf } from "../../chat/fold-turns.ts";
import { useValueLog } from "../../chat/use-value-log.ts";
import type { Run, StreamInfo } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { Decisions } from "../runs/run-decisions.tsx";
import { isOpen, tokensText, TurnView } from "./turn-view.tsx";
import styles from "./conversation.module.css";

const PAGE_TURNS = 20;

interface ConversationProps {
  readonly run: Run;
  /** Absent until they are listed. */
  readonly streams: readonly StreamInfo[] | undefined;
}

/** The turns of a chat, with the newest in view. */
export function Conversation({ run, streams }: ConversationProps) {
  const named = (name: string): StreamInfo | undefined => streams?.find((one) => one.name === name);
  const changes = useValueLog(run.id, named(TURNS), { read: readTurnChange });
  const calls = useValueLog(run.id, named(CALLS), { read: readCall });
  const turns = useMemo(
    () => foldTurns(changes.values, calls.values),
    [changes.values, calls.values],
  );
  const last = turns.at(-1);
  const open = last !== undefined && isOpen(last) ? last : undefined;
  const chunks = useValueLog(run.id, open && named(TURN + open.id), {
    read: readChunk,
    isLive: true,
  });
  const live = useMemo(
    () => (chunks.values.length > 0 ? foldAnswer(chunks.values) : undefined),
    [chunks.values],
  );
  const [revealedFrom, setRevealedFrom] = useState(Infinity);
  // On a phone the newest turn is below the screen. The reason of a failure or pause matters more.
  const [isHealthy] = useState(run.error === null && run.pause === null);
  const reveal = useCallback(
    (frame: HTMLElement | null): void => {
      if (isHealthy) frame?.scrollIntoView({ block: "nearest" });
    },
    [isHealthy],
  );

  if (streams === undefined || changes.isLoading) return <p className={styles.soft}>Loading …</p>;
  const from = Math.max(0, Math.min(revealedFrom, turns.length - PAGE_TURNS));
  const malformedCount = changes.malformedCount + calls.malformedCount + chunks.malformedCount;
  const tokens = tokensOf(calls.values);
  const inTurn = (live?.parts ?? open?.answer ?? []).flatMap((part) =>
    part.kind === "call" ? (part.approvalId ?? []) : [],
  );
  return (
    <div className={styles.conversation}>
      {changes.keyId !== undefined && (
        <Note look="plain" title="The conversation is encrypted">
          <p>Only workers and clients with the key {visibleText(changes.keyId)} can read it.</p>
        </Note>
      )}
      {!chunks.isLoading && <Decisions run={run} except={inTurn} />}
      {turns.length > 0 && (
        <>
          <p className={styles.soft}>
            {numberText(turns.length)} {turns.length === 1 ? "turn" : "turns"}
            {tokens !== undefined && ` · ${tokensText(tokens)}`}
          </p>
          <div
            ref={reveal}
            className={styles.frame}
            tabIndex={0}
            role="region"
            aria-label="Conversation"
          >
            <div>
              {from > 0 && (
                <p className={styles.earlier}>
                  <Button onClick={() => setRevealedFrom(from - PAGE_TURNS)}>
                    Show earlier turns ({numberText(from)})
                  </Button>
                </p>
              )}
              {turns.slice(from).map((turn) => (
                <TurnView
                  key={turn.id}
                  turn={turn}
                  live={turn === open ? live : undefined}
                  run={turn === open && run.finishedAt === null ? run : undefined}
                />
              ))}
            </div>
          </div>
        </>
      )}
      {malformedCount > 0 && (
        <p className={styles.soft}>
          {numberText(malformedCount)} malformed {malformedCount === 1 ? "chunk is" : "chunks are"}{" "}
          left out. <code>baton streams read</code> prints everything.
        </p>
      )}
      {(changes.isBroken || calls.isBroken || chunks.isBroken) && (
        <p role="status">The conversation could not be read. Retrying …</p>
      )}
    </div>
  );
}
