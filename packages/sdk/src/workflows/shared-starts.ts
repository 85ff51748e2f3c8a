/**
 * Sends concurrent starts of runs in one gRPC call, whose overhead is most of what a start costs. Each keeps its own request id, result
 * and error, so repeats and the recovery of lost answers work as for single calls. A start that is alone goes out at once.
 */
import { Metadata, status as Rpc, type ServiceError } from "@grpc/grpc-js";

import type { StartAnswer, StartRunRequest, StartRunResponse } from "../gen/baton/v1/workflow.ts";
import type { Services } from "../transport/services.ts";
import { REQUEST_ID, type UnaryMethod } from "../transport/unary.ts";

type Start = UnaryMethod<StartRunRequest, StartRunResponse>;

const CALLS_MAX = 100;
const INPUT_CHARACTERS_MAX = 8_192;
/** Starts share the earliest of their deadlines, which are at most this far apart, and much further away. */
const DEADLINE_SPREAD_MS = 500;
const TIMEOUT_MS_MIN = 10 * DEADLINE_SPREAD_MS;

interface Waiting {
  readonly request: StartRunRequest;
  readonly metadata: Metadata;
  readonly deadline: number;
  /** Only the first call counts. */
  readonly answer: (error: ServiceError | null, response?: StartRunResponse) => void;
  /** The call that carries it. */
  call?: ReturnType<Start>;
  isOver?: boolean;
}

export function sharedStarts({ runs, calls }: Services): Start {
  let waiting: Waiting[] = [];
  let openCount = 0;
  /** Servers of 0.1.0 have no StartEach. */
  let isSupported = true;

  const track = (some: readonly Waiting[], send: (end: () => void) => ReturnType<Start>): void => {
    const call = send(() => untrack());
    const untrack = calls.track(call);
    for (const one of some) one.call = call;
  };
  const sendAlone = (one: Waiting): void => {
    if (one.isOver === true) return;
    track([one], (end) =>
      runs.start(one.request, one.metadata, { deadline: one.deadline }, (error, response) => {
        end();
        one.answer(error, response);
      }),
    );
  };
  const sendTogether = (some: readonly Waiting[]): void => {
    const [first] = some;
    if (first === undefined || some.length === 1) return some.forEach(sendAlone);
    const metadata = first.metadata.clone();
    metadata.remove(REQUEST_ID);
    const request = {
      calls: some.map((one) => ({
        run: one.request,
        requestId: one.metadata.get(REQUEST_ID)[0]?.toString(),
      })),
    };
    const deadline = Math.min(...some.map((one) => one.deadline));
    track(some, (end) =>
      runs.startEach(request, metadata, { deadline }, (error, response) => {
        end();
        if (error?.code === Rpc.UNIMPLEMENTED) isSupported = false;
        for (const [index, one] of some.entries()) {
          const { run, ...failure } = response?.answers[index] ?? NO_ANSWER;
          if (error?.code === Rpc.UNIMPLEMENTED) sendAlone(one);
          else one.answer(error ?? (run === undefined ? errorOf(failure) : null), run);
        }
      }),
    );
  };
  const flush = (): void => {
    const some = waiting.filter(({ isOver }) => isOver !== true);
    waiting = [];
    sendTogether(some);
  };

  return (request, metadata, options, callback) => {
    const deadline = Number(options.deadline);
    const one: Waiting = {
      ...{ request, metadata, deadline },
      answer: (error, response = NO_RUN) => {
        if (one.isOver === true) return;
        one.isOver = true;
        openCount -= 1;
        callback(error, response);
      },
    };
    openCount += 1;
    if (
      openCount === 1 ||
      !isSupported ||
      !isPlain(request) ||
      deadline - Date.now() < TIMEOUT_MS_MIN
    )
      sendAlone(one);
    else {
      if (
        waiting.length === CALLS_MAX ||
        Math.abs(deadline - (waiting[0]?.deadline ?? deadline)) > DEADLINE_SPREAD_MS
      )
        flush();
      if (waiting.push(one) === 1) setImmediate(flush);
    }
    return {
      cancel: () => one.answer(errorOf(CANCELLED)),
      getPeer: () => one.call?.getPeer() ?? "",
    };
  };
}

/** The others can wait for locks, are large, or have a span of their own. */
function isPlain({ definition, input, limit, debounce, traceParent }: StartRunRequest): boolean {
  return (
    definition === "" &&
    traceParent === "" &&
    (limit ?? debounce) === undefined &&
    input.length <= INPUT_CHARACTERS_MAX
  );
}

const CANCELLED = { status: Rpc.CANCELLED, message: "Cancelled on client", error: "" };
const NO_ANSWER: StartAnswer = {
  run: undefined,
  status: Rpc.INTERNAL,
  message: "the answer is missing",
  error: "",
};
const NO_RUN: StartRunResponse = { runId: "", isDuplicate: false };

/** As grpc-js reports the failure of a single call. */
function errorOf({ status, message, error }: Omit<StartAnswer, "run">): ServiceError {
  const metadata = new Metadata();
  if (error !== "") metadata.set("baton-error", error);
  return Object.assign(new Error(message), { code: status, details: message, metadata });
}
