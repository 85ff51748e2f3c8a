/** Checks a page against the accessibility rules of axe. */
import { AxeBuilder } from "@axe-core/playwright";
import type { Page } from "playwright-core";

/** @returns each broken rule, with the first element that breaks it */
export async function violationsOf(page: Page): Promise<readonly string[]> {
  // By default, axe opens a second page to merge the results of frames, and describes every element that passes. The dashboard has no frames.
  const axe = new AxeBuilder({ page }).setLegacyMode().options({ resultTypes: ["violations"] });
  const { violations } = await axe.analyze();
  return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
}
