/** The parts of a message. All of it is text: no file is loaded, and no link can be followed. */
import { Paperclip, Wrench } from "lucide-react";
import { type ReactNode, useState } from "react";

import type { CallPart, FilePart, Part } from "../../chat/message-parts.ts";
import type { Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { JsonView, sizeText } from "../../parts/json-view.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { RequestCard } from "../approvals/request.tsx";
import { isOpenApproval, requestOf } from "../runs/run-decisions.tsx";
import styles from "./conversation.module.css";

/** A message can have megabytes, which would halt the page. */
const SHOWN_CHARACTERS_MAX = 20_000;
const LINK_CHARACTERS_MAX = 300;

interface PartsProps {
  readonly parts: readonly Part[];
  /** Such as "turn 3", for labels. */
  readonly place: string;
  /** Only while their turn goes on. */
  readonly run: Run | undefined;
}

export function Parts({ parts, place, run }: PartsProps): ReactNode {
  return parts.map((part, index) => (
    <PartView key={index} part={part} place={`part ${index + 1} of ${place}`} run={run} />
  ));
}

interface PartProps<Shown> extends Omit<PartsProps, "parts"> {
  readonly part: Shown;
}

function PartView({ part, place, run }: PartProps<Part>): ReactNode {
  switch (part.kind) {
    case "text":
      return <LongText text={part.text} />;
    case "reasoning":
      return (
        <Fold title="Reasoning">
          <LongText text={part.text} />
        </Fold>
      );
    case "data":
      return (
        <Fold title={visibleText(part.name)}>
          <JsonView text={part.json} what={place} />
        </Fold>
      );
    case "file":
      return <FileView {...part} />;
    case "call":
      return <CallView part={part} place={place} run={run} />;
  }
}

function FileView({ name = "File", mediaType, bytes, link = "" }: FilePart): ReactNode {
  const shortLink =
    link.length > LINK_CHARACTERS_MAX ? `${link.slice(0, LINK_CHARACTERS_MAX)}…` : link;
  return (
    <p className={styles.file}>
      <Paperclip size={14} aria-hidden="true" /> {visibleText(name)}{" "}
      <span className={styles.soft}>
        {visibleText(`${mediaType} · ${bytes === undefined ? shortLink : sizeText(bytes)}`)}
      </span>
    </p>
  );
}

function CallView({ part, place, run }: PartProps<CallPart>): ReactNode {
  const { fate, input, output, problem, approvalId } = part;
  const tool = visibleText(part.tool);
  const step = run?.steps.find((one) => one.name === approvalId && isOpenApproval(one));
  const isCutOff = run === undefined && (fate === "running" || fate === "waiting");
  return (
    <div className={styles.call} role="group" aria-label={`Call of ${tool}`}>
      <p className={styles.callTitle}>
        <Wrench size={14} aria-hidden="true" />
        <code>{tool}</code>
        <StateMark state={isCutOff ? "interrupted" : fate} />
        {part.isApproved && <span className={styles.soft}>approved</span>}
      </p>
      <dl className={styles.values}>
        {input !== undefined && (
          <Value name="Input">
            <JsonView text={input} what={`input of ${tool}, ${place}`} />
          </Value>
        )}
        {output !== undefined && (
          <Value name="Result">
            <JsonView text={output} what={`result of ${tool}, ${place}`} />
          </Value>
        )}
        {problem !== undefined && (
          <Value name={fate === "denied" || fate === "rejected" ? "Reason" : "Error"}>
            <LongText text={problem} />
          </Value>
        )}
      </dl>
      {run !== undefined && step !== undefined && (
        <ul aria-label="Waits for a decision">
          <RequestCard
            key={step.execution}
            request={requestOf(run.id, step)}
            rejection="The tool does not run. The model is told so, with your comment."
          />
        </ul>
      )}
    </div>
  );
}

function Value({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

export function LongText({ text }: { readonly text: string }): ReactNode {
  const [isWhole, setWhole] = useState(false);
  const isCut = !isWhole && text.length > SHOWN_CHARACTERS_MAX;
  const shown = isCut ? `${text.slice(0, SHOWN_CHARACTERS_MAX)}…` : text;
  return (
    <p className={styles.text}>
      {visibleText(shown.replaceAll("\r\n", "\n"))}
      {isCut && (
        <Button look="quiet" onClick={() => setWhole(true)}>
          Show all {sizeText(text.length)}
        </Button>
      )}
    </p>
  );
}

interface FoldProps {
  readonly title: ReactNode;
  readonly children: ReactNode;
}

/** Draws its content only while it is open. */
export function Fold({ title, children }: FoldProps): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details className={styles.fold} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && <div>{children}</div>}
    </details>
  );
}
