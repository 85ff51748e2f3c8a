/** Explanations as text: what holds something, what ends that, and when it goes on. */
import type { Explanation, Forecast, Hold } from "@baton/sdk";

import { countText } from "../../base/count-text.ts";
import { relationTexts } from "./relations.ts";
import { riskText } from "./risk-text.ts";
import { paint, printable, printableBlock, withCommandName } from "./terminal.ts";
import { agoText, durationText } from "./time-text.ts";

export function explanationText(explanation: Explanation, now = new Date()): string {
  const { summary, holds, forecast, waitingCount, kind } = explanation;
  const parts = [
    paint("bold", printableBlock(withCommandName(summary), "  ")),
    ...explanation.risks.map((risk) => riskText(risk, now)),
    ...holds.map((hold) => holdText(hold, now)),
    ...relationTexts(explanation, now),
  ];
  const facts = [
    forecast === undefined || (kind === "queue" && waitingCount === 0)
      ? undefined
      : factText(kind === "queue" ? "Empty" : "Starts", forecastText(forecast, now)),
    kind !== "job" || waitingCount === undefined || waitingCount === 0
      ? undefined
      : factText("Before it", `${countText(waitingCount, "job")} of its queue`),
    paceText(explanation),
  ].filter((fact) => fact !== undefined);
  if (facts.length > 0) parts.push(facts.join("\n"));
  return parts.join("\n\n");
}

function holdText(hold: Hold, now: Date): string {
  const { since, until, command } = hold;
  const times = [
    since === undefined ? undefined : `for ${durationText(now.getTime() - since.getTime())}`,
    until === undefined ? undefined : `ends ${agoText(until, now)}`,
  ].filter((time) => time !== undefined);
  const lines = [`${paint("yellow", "●")} ${printableBlock(reasonOf(hold), "    ")}`];
  if (times.length > 0) lines.push(`  ${paint("dim", times.join(", "))}`);
  if (command !== undefined) {
    lines.push(`  ${paint("dim", "→")} ${paint("cyan", printable(withCommandName(command)))}`);
  }
  return lines.join("\n");
}

/** The message without the sentence that gives the command. */
function reasonOf({ message, command }: Hold): string {
  if (command === undefined || !message.endsWith(command)) return withCommandName(message);
  const end = message.lastIndexOf(". ", message.length - command.length);
  return end < 0 ? message : message.slice(0, end + 1);
}

function factText(name: string, text: string): string {
  return `${paint("dim", name.padEnd(NAME_CHARACTERS))}${text}`;
}

const NAME_CHARACTERS = 11;

function forecastText(forecast: Forecast, now: Date): string {
  if (forecast.at === undefined) return printable(forecast.reason);
  const inMs = (at: Date): number => at.getTime() - now.getTime();
  if (inMs(forecast.at) <= 0) return "now";
  const { earliestAt, latestAt } = forecast;
  if (latestAt === undefined && earliestAt?.getTime() === forecast.at.getTime()) {
    return `in ${durationText(inMs(forecast.at))}, or as soon as a slot is free then`;
  }
  const earliest = earliestAt === undefined ? "now" : durationText(inMs(earliestAt));
  const latest = latestAt === undefined ? "much later" : durationText(inMs(latestAt));
  return `in about ${durationText(inMs(forecast.at))} ${paint("dim", `(from ${earliest} to ${latest})`)}`;
}

function paceText({ startedPerSecond = 0, arrivedPerSecond = 0 }: Explanation): string | undefined {
  if (startedPerSecond === 0 && arrivedPerSecond === 0) return undefined;
  const [started, arrived] = [rateText(startedPerSecond), rateText(arrivedPerSecond)];
  return factText("Pace", `${started} started, ${arrived} added`);
}

function rateText(perSecond: number): string {
  if (perSecond === 0) return "none";
  if (perSecond >= 1) return `${perSecond.toFixed(perSecond >= 100 ? 0 : 1)}/s`;
  return `${(perSecond * 60).toFixed(1)}/min`;
}
