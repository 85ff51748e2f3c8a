/** A call of any tool, also of one that a deployment has removed. */
import {
  getToolName,
  type ChatAddToolApproveResponseFunction,
  type DynamicToolUIPart,
  type ToolUIPart,
} from "ai";
import type { ReactNode } from "react";

const LABELS: Readonly<Record<ToolUIPart["state"], string>> = {
  "input-streaming": "Running",
  "input-available": "Running",
  "approval-requested": "Needs your approval",
  "approval-responded": "Decided",
  "output-available": "Done",
  "output-error": "Failed",
  "output-denied": "Not approved",
};

interface ToolCallProps {
  readonly part: ToolUIPart | DynamicToolUIPart;
  readonly onDecide: ChatAddToolApproveResponseFunction;
}

export function ToolCall({ part, onDecide }: ToolCallProps): ReactNode {
  return (
    <section className="tool" data-state={part.state}>
      <h3>
        <code>{getToolName(part)}</code>
        <span>{LABELS[part.state]}</span>
      </h3>
      <Fields value={part.input} />
      {part.state === "output-available" && <Fields value={part.output} />}
      {part.state === "output-error" && <div className="reason">{part.errorText}</div>}
      {part.state === "approval-requested" && (
        <div className="decision">
          <button
            className="primary"
            onClick={() => void onDecide({ id: part.approval.id, approved: true })}
          >
            Approve
          </button>
          <button onClick={() => void onDecide({ id: part.approval.id, approved: false })}>
            Reject
          </button>
        </div>
      )}
    </section>
  );
}

function Fields({ value = {} }: { readonly value: unknown }): ReactNode {
  const fields = Object.entries(typeof value === "object" && value !== null ? value : { value });
  if (fields.length === 0) return null;
  return (
    <dl>
      {fields.map(([name, field]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{typeof field === "string" ? field : JSON.stringify(field)}</dd>
        </div>
      ))}
    </dl>
  );
}
