import {
  Ban,
  CalendarClock,
  CircleAlert,
  CircleCheck,
  CircleDashed,
  CircleHelp,
  CircleMinus,
  CirclePause,
  CircleSlash,
  CircleStop,
  CircleX,
  Hourglass,
  LoaderCircle,
  type LucideIcon,
  TimerOff,
  Unplug,
} from "lucide-react";
import styles from "./state-mark.module.css";

interface Look {
  readonly icon: LucideIcon;
  readonly colour: string | undefined;
}

/** States of jobs, runs, steps, bulk changes, deliveries, turns and tool calls, and outcomes of attempts. A newer server may know more of them. */
const LOOKS: Readonly<Record<string, Look>> = {
  waiting: { icon: Hourglass, colour: styles.grey },
  scheduled: { icon: CalendarClock, colour: styles.violet },
  queued: { icon: CircleDashed, colour: styles.amber },
  running: { icon: LoaderCircle, colour: styles.running },
  succeeded: { icon: CircleCheck, colour: styles.green },
  dead: { icon: CircleX, colour: styles.red },
  cancelled: { icon: Ban, colour: styles.grey },
  failed: { icon: CircleX, colour: styles.red },
  snoozed: { icon: CalendarClock, colour: styles.violet },
  timed_out: { icon: TimerOff, colour: styles.red },
  lost: { icon: Unplug, colour: styles.amber },
  pending: { icon: CircleDashed, colour: styles.grey },
  ignored: { icon: CircleAlert, colour: styles.amber },
  skipped: { icon: CircleSlash, colour: styles.grey },
  blocked: { icon: CircleMinus, colour: styles.grey },
  done: { icon: CircleCheck, colour: styles.green },
  delivered: { icon: CircleCheck, colour: styles.green },
  accepted: { icon: CircleCheck, colour: styles.green },
  rejected: { icon: Ban, colour: styles.red },
  discarded: { icon: CircleSlash, colour: styles.grey },
  retry: { icon: CircleAlert, colour: styles.amber },
  stopped: { icon: CircleSlash, colour: styles.grey },
  stopping: { icon: CircleStop, colour: styles.amber },
  retrying: { icon: CircleAlert, colour: styles.amber },
  interrupted: { icon: Unplug, colour: styles.amber },
  run: { icon: CircleCheck, colour: styles.green },
  invalid: { icon: CircleAlert, colour: styles.red },
  denied: { icon: Ban, colour: styles.red },
  paused: { icon: CirclePause, colour: styles.amber },
  stalled: { icon: CircleAlert, colour: styles.red },
  quarantined: { icon: CircleX, colour: styles.red },
  dismissed: { icon: CircleSlash, colour: styles.grey },
  unmatched: { icon: CircleMinus, colour: styles.grey },
  untaken: { icon: CircleAlert, colour: styles.amber },
  overridden: { icon: CircleAlert, colour: styles.amber },
  no_worker: { icon: Unplug, colour: styles.red },
  undeclared: { icon: CircleAlert, colour: styles.amber },
};
const UNKNOWN: Look = { icon: CircleHelp, colour: styles.grey };

function lookOf(state: string): Look {
  return (Object.hasOwn(LOOKS, state) && LOOKS[state]) || UNKNOWN;
}

/** A state as icon, word and colour; each of them says it alone. */
export function StateMark({ state }: { readonly state: string }) {
  const { icon: Icon, colour } = lookOf(state);
  return (
    <span className={`${styles.mark} ${colour}`}>
      <Icon size={16} aria-hidden="true" />
      {state.replaceAll("_", " ")}
    </span>
  );
}

/** A state where there is no room for its word, which is still said. */
export function StateIcon({ state }: { readonly state: string }) {
  const { icon: Icon, colour } = lookOf(state);
  const word = state.replaceAll("_", " ");
  return (
    <span className={`${styles.mark} ${colour}`} title={word}>
      <Icon size={16} role="img" aria-label={word} />
    </span>
  );
}
