/** Shortcuts for programs that consist of one durable function, which is named `order`. */
import { hash } from "node:crypto";
import { once } from "node:events";

import type * as Sdk from "@baton/sdk";

import { isAtLeast } from "../../../scripts/revisions.ts";
import type { Site } from "./site.ts";

export type Code = (ctx: Sdk.WorkflowContext<unknown>, input: unknown) => Promise<unknown>;

/** Replaces the worker. The function has the form that the manual of the program's release teaches. */
export async function deploy(site: Site, code: Code, options: object = {}): Promise<void> {
  const run = (input: unknown, ctx: Sdk.WorkflowContext<unknown>) => code(ctx, input);
  const definition = { name: "order", run, ...options };
  const { sdk, commit } = site;
  await site.deploy({
    workflows: [isAtLeast(commit, "5405dd86") ? sdk.durable(definition) : sdk.workflow(definition)],
    // Both versions of a program are in one file, so the default, a digest of the sources, would not tell them apart.
    ...(site.hasSdkOf("5405dd86") && { codeVersion: hash("sha1", String(code)) }),
  });
}

/** Deploys the function, and starts it. @returns the id of the run */
export async function start(site: Site, code: Code, options: object = {}): Promise<string> {
  await deploy(site, code, options);
  return (await site.client.runs.start("order", {})).id;
}

/** Runs the function once. @returns as `Site.endOfRun` */
export async function play(site: Site, code: Code, options: object = {}): Promise<string> {
  return site.endOfRun(await start(site, code, options));
}

/** Runs `before` until it waits for the signal `go`, and the rest with `after`. @param options of the function `after` */
export async function playAcrossDeployment(
  site: Site,
  { before, after, options }: { before: Code; after: Code; options?: object },
): Promise<string> {
  const id = await start(site, before);
  await reach(site, id, "signal:go");
  await deploy(site, after, options);
  await site.client.runs.signal(id, { name: "go" });
  return site.endOfRun(id);
}

/** Runs a function whose step `ship` fails while the carrier is down, and retries the run when the carrier is back. */
export async function playWithRetry(
  site: Site,
  code: (ctx: Sdk.WorkflowContext, ship: () => Promise<unknown>) => Promise<unknown>,
): Promise<string> {
  let carrier: () => void = decline(site);
  const id = await start(site, (ctx) => code(ctx, () => ctx.step("ship", () => carrier())));
  await site.endOfRun(id);
  carrier = site.effect("ship");
  return site.client.runs.retry(id).then(
    () => site.endOfRun(id),
    (error: { code: string }) => error.code,
  );
}

/** Waits until a run has a step whose name begins like this. @returns the whole name */
export function reach(site: Site, id: string, prefix: string): Promise<string> {
  return site.until(`the step ${prefix}`, async () => {
    const { steps } = await site.client.runs.get(id);
    return steps.find(({ name }) => name.startsWith(prefix))?.name;
  });
}

/** Runs steps in sequence. Each notes its name as an effect. */
export async function perform(
  site: Site,
  ctx: Sdk.WorkflowContext,
  ...names: readonly string[]
): Promise<void> {
  for (const name of names) await ctx.step(name, site.effect(name));
}

/** The step `charge`, whose compensation notes `refund`. */
export function charge(site: Site, ctx: Sdk.WorkflowContext): Promise<unknown> {
  return ctx.step("charge", site.effect("charge"), { compensate: site.effect("refund") });
}

/** A handler or step that fails for good, with the code `declined`. */
export function decline({ sdk }: Site): () => never {
  return () => {
    throw new sdk.Fatal("Declined.", { code: "declined" });
  };
}

export async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}
