/** What a job or run is related to: what has started it, its app events, its batches, and what it blocks. */
import type { Client, Explanation } from "@baton/sdk";
import { batchText, deliveryText, starterText } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";
import { note, writeLine } from "./output.ts";
import { riskText } from "./risk-text.ts";
import { printable } from "./terminal.ts";
import { agoText } from "./time-text.ts";

/** Of each batch; `explain --json` has more. */
const OTHERS_SHOWN_MAX = 3;

/** Paragraphs. */
export function relationTexts(
  { starter, events, batches }: Explanation,
  now: Date,
): readonly string[] {
  const ofStarter = starter ? [`${starterText(starter)} ${starter.name ?? ""}`.trimEnd()] : [];
  const ofEvents = events.map(
    (one) => `${deliveryText(one)} ${one.name} ${JSON.stringify(one.id)}, ${agoText(one.at, now)}`,
  );
  const ofBatches = batches.flatMap((batch) => {
    const others = batch.others.slice(0, OTHERS_SHOWN_MAX);
    const restCount = batch.size - 1 - others.length;
    return [
      `Attempt ${batch.attempt}: ${batchText(batch)}`,
      ...others.map(({ jobId, state }) => `  with ${jobId}, now ${state}`),
      ...(restCount > 0 ? [`  and ${restCount} more`] : []),
    ];
  });
  return [[...ofStarter, ...ofEvents], ofBatches]
    .map((lines) => lines.map(printable).join("\n"))
    .filter(Boolean);
}

/** Follows a status, whose exit code must not depend on this second read. */
export async function writeRelations(
  client: Client,
  kind: "job" | "run",
  id: string,
): Promise<void> {
  const explanation = await client.explain(kind, id).catch((error: unknown) => {
    note(`Cannot read its app events, batches and risks: ${printable(reasonOf(error))}`);
  });
  if (!explanation) return;
  const now = new Date();
  // The status of a run has a table of these.
  const risks = explanation.risks.filter((risk) => risk.kind !== "step_unresolved");
  for (const text of [
    ...relationTexts(explanation, now),
    ...risks.map((risk) => riskText(risk, now)),
  ])
    await writeLine(`\n${text}`);
}
