import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import {
  isComplete,
  NO_DECISIONS,
  repairBody,
  type Decisions,
  type Repair,
} from "../api/decisions.ts";
import { repairPlan } from "../api/run-changes.ts";
import type { RetryPlan } from "../gen/api.ts";
import { useDebouncedText } from "../parts/debounced.ts";
import { hasOpenQuestions, stillAsked } from "./repair-questions.ts";

interface PlanOptions {
  /** False: the server is not asked, and there is no current plan. */
  readonly canPlan: (decisions: Decisions) => boolean;
  /** The server refuses the plan if the run has other questions. */
  readonly questionsId?: string;
}

export type Planning = ReturnType<typeof useRepairPlan>;

/** Keeps an operator's answers, and plans the repair again after each of them. */
export function useRepairPlan(runId: string, repair: Repair, options: PlanOptions) {
  const [decisions, decide] = useState(NO_DECISIONS);
  const [latest, setLatest] = useState<RetryPlan>();
  const [hasRunChanged, setRunChanged] = useState(false);
  const { input, ...fields } = repair;
  const lacksResult = [...decisions].find(([, decision]) => !isComplete(decision))?.[0];
  const body =
    lacksResult === undefined && options.canPlan(decisions)
      ? repairBody({ ...fields, questionsId: options.questionsId }, decisions, input)
      : "";
  const sent = useDebouncedText(body);
  const query = useQuery({ ...repairPlan(runId, sent), enabled: sent !== "" });
  const { data, isFetching, isPending, refetch } = query;

  if (data !== undefined && data !== latest) {
    // An answer applies only to the question that was shown.
    const isOther =
      latest !== undefined &&
      (latest.questionsId !== data.questionsId || latest.repairCount !== data.repairCount);
    setLatest(data);
    if (isOther) setRunChanged(true);
    decide(isOther ? NO_DECISIONS : stillAsked(decisions, data));
  }

  const isPlanning = body !== "" && (body !== sent || isFetching || isPending);
  const error = body === "" || isPlanning ? null : query.error;
  const current = body === "" || isPlanning || error !== null ? undefined : data;
  return {
    decisions,
    decide,
    /** The last plan that has arrived, perhaps for earlier answers. Its questions stay on the screen, also after a refusal. */
    latest,
    /** The plan for exactly these decisions and this input. */
    current,
    /** The current plan, if it has no open question. */
    ready: current === undefined || hasOpenQuestions(current) ? undefined : current,
    isPlanning,
    error,
    /** A step whose result is missing, or is not JSON. */
    lacksResult,
    hasRunChanged,
    planAgain: () => void refetch(),
  };
}
