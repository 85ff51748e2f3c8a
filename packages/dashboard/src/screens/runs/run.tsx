import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { ChartGantt, type LucideIcon, MessagesSquare, Table2, Workflow } from "lucide-react";
import { lazy, type ReactNode, Suspense, useMemo } from "react";

import { TURNS } from "../../../../sdk/src/chat/protocol.ts";
import { activityText } from "../../../../sdk/src/portable/run-text.ts";
import { isGone } from "../../api/client.ts";
import { useLacks } from "../../api/identity.ts";
import { run as runQuery, type RunDetails } from "../../api/runs.ts";
import { useStreams } from "../../api/streams.ts";
import { isChatStream, isTurnStream, looksLikeChat } from "../../chat/chat-run.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { CopyAs } from "../../parts/copy-as.tsx";
import { Copy } from "../../parts/copy.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { ExactTime, Time, Took } from "../../parts/time.tsx";
import { failedStepOf } from "../../run/failed-step.ts";
import { failureText } from "../../run/failure-text.ts";
import { inGeneration, RUN_VIEWS, type RunView } from "../../run/run-address.ts";
import { FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import { stepTree } from "../../run/step-tree.ts";
import { StreamChoice } from "../jobs/streams.tsx";
import { UnknownId } from "../jobs/unknown-id.tsx";
import { RunHolds } from "../queues/holds.tsx";
import { isQuestionPause, withoutHeldAdvice } from "../queues/mismatch-pause.ts";
import { Relations } from "../relations.tsx";
import { nameOf } from "../workflows/run-list.tsx";
import { ParentNote } from "./parent-note.tsx";
import { RunActions } from "./run-actions.tsx";
import { Decisions } from "./run-decisions.tsx";
import { EarlierGenerationNote, Generation } from "./run-generations.tsx";
import { History } from "./run-history.tsx";
import { RunPanel } from "./run-panel.tsx";
import { Timeline } from "./run-timeline.tsx";
import { Unresolved } from "./run-unresolved.tsx";
import { StepFilter, useShownSteps } from "./step-filter.tsx";
import { StepPages } from "./step-pages.tsx";
import { StepTable } from "./step-table.tsx";
import { VersionLink } from "./version-link.tsx";
import facts from "../jobs/job.module.css";
import styles from "./run.module.css";

const StepGraph = lazy(async () => ({ default: (await import("./step-graph.tsx")).StepGraph }));
const Conversation = lazy(async () => ({
  default: (await import("../conversation/conversation.tsx")).Conversation,
}));

/** One run: its conversation, three views of its steps, and everything about the selected one. */
export function RunScreen() {
  const { id } = useParams({ from: "/runs/$id" });
  const { skip = "", generation } = useSearch({ from: "/runs/$id" });
  const offset = /^\d{1,9}$/.test(skip) ? Number(skip) : undefined;
  const { data, error } = useQuery(runQuery(id, offset, generation));
  // For an expired generation, the server's message says more.
  if (isGone(error) && generation === undefined) return <UnknownId id={id} what="run" />;
  if (data === undefined) return <Unread title="Run" error={error} />;
  const { run } = data;
  const isCurrent = run.currentGeneration === null;
  return (
    <Page
      title={nameOf(run)}
      above={<Link to="/runs">Runs</Link>}
      beside={<StateMark state={activityText(run)} />}
      actions={isCurrent ? <RunActions details={data} /> : undefined}
    >
      <Facts run={run} />
      <EarlierGenerationNote run={run} />
      <Trouble run={run} />
      {run.warnings.map((text) => (
        <Note key={text} look="warning" title={visibleText(text)} />
      ))}
      {isCurrent && run.parentId !== null && <ParentNote runId={run.id} />}
      <Relations kind="runs" id={run.id} />
      {isCurrent ? (
        <Work key={run.id} details={data} offset={offset} />
      ) : (
        <EarlierWork key={`${run.id} ${run.generation}`} details={data} offset={offset} />
      )}
    </Page>
  );
}

interface WorkProps {
  readonly details: RunDetails;
  readonly offset: number | undefined;
}

function Work({ details, offset }: WorkProps) {
  const { run } = details;
  const search = useSearch({ from: "/runs/$id" });
  const owner = `runs/${run.id}`;
  const streams = useStreams({ owner, finishedAt: run.finishedAt });
  const isHidden = useLacks("payloads:read");
  const isChat = streams?.some(({ name }) => name === TURNS) ?? (!isHidden && looksLikeChat(run));
  const view = viewOf(search, isChat);
  const isConversation = view === "conversation";
  const isLeftOut = isConversation ? isChatStream : isTurnStream;
  const others = streams?.filter(({ name }) => !isChat || !isLeftOut(name)) ?? [];
  const tabs = <ViewTabs view={view} isChat={isChat} />;
  return (
    <>
      {isHidden && looksLikeChat(run) && (
        <Note look="plain" title="The conversation is hidden">
          <p>You need the permission payloads:read.</p>
        </Note>
      )}
      {!isConversation && <Decisions run={run} />}
      <RunHolds run={run} usual={isConversation ? "signal_awaited" : undefined} />
      {!isConversation && <StepPages run={run} offset={offset} />}
      <Unresolved run={run} />
      {!isChat && <StreamChoice owner={owner} items={others} />}
      {isConversation ? (
        <div className={styles.talk}>
          <div className={styles.bar}>{tabs}</div>
          <Suspense>
            <Conversation run={run} streams={streams} />
          </Suspense>
          <History run={run} />
        </div>
      ) : (
        <StepViews
          details={details}
          search={isChat ? { ...search, view } : search}
          view={view}
          tabs={tabs}
        />
      )}
      {isChat && <StreamChoice owner={owner} items={others} />}
    </>
  );
}

/** An earlier generation has only steps. Decisions, streams and the conversation belong to the run as it is. */
function EarlierWork({ details, offset }: WorkProps) {
  const search = useSearch({ from: "/runs/$id" });
  const view = viewOf(search, false);
  return (
    <>
      <StepPages run={details.run} offset={offset} />
      <StepViews
        details={details}
        search={search}
        view={view}
        tabs={<ViewTabs view={view} isChat={false} />}
      />
    </>
  );
}

type ViewName = (typeof RUN_VIEWS)[number];

/** A link to steps opens them, in a chat too. */
function viewOf({ view, step, only, find, skip }: RunView, isChat: boolean): ViewName {
  if (view !== undefined && view !== "conversation") return view;
  const isAboutSteps = view === undefined && (step ?? only ?? find ?? skip) !== undefined;
  return isChat && !isAboutSteps ? "conversation" : "time";
}

function Facts({ run }: { readonly run: Run }) {
  const { workflow, workflowVersion: version, parentId, correlationId, uniqueKey } = run;
  const unreadCount = run.unreadCount ?? 0;
  const { pinnedVersion, codeVersions } = run;
  const isOnlyPin = codeVersions.every((one) => one === pinnedVersion);
  return (
    <p className={facts.id}>
      <code>{run.id}</code>
      <Copy text={run.id} what="id" />
      {version !== null && (
        <VersionLink key={`${version} ${workflow}`} workflow={workflow} version={version} />
      )}
      {pinnedVersion !== null && (
        <Link to="/runs" search={{ workflow, pinnedVersion }}>
          pinned to code {visibleText(pinnedVersion)}
        </Link>
      )}
      {!isOnlyPin && <span>ran on code {visibleText(codeVersions.join(", "))}</span>}
      {uniqueKey && <span>key {visibleText(uniqueKey)}</span>}
      {unreadCount > 0 && (
        <span>
          {numberText(unreadCount)} unread {unreadCount === 1 ? "message" : "messages"}
        </span>
      )}
      <Generation run={run} />
      <span>
        started <ExactTime at={run.startedAt} />
      </span>
      {run.startsAt !== null && (
        <span>
          delayed until <ExactTime at={run.startsAt} />
        </span>
      )}
      <span>
        {run.finishedAt === null ? "runs for" : "took"}{" "}
        <Took from={run.startedAt} to={run.finishedAt} />
      </span>
      {parentId !== null && (
        <Link to="/runs/$id" params={{ id: parentId }}>
          the run that started it
        </Link>
      )}
      {correlationId !== null && (
        <Link to="/runs" search={{ correlationId }}>
          {visibleText(correlationId)}
        </Link>
      )}
      {run.tags.map((tag) => (
        <Link key={tag} to="/runs" search={{ tag }}>
          {visibleText(tag)}
        </Link>
      ))}
      <CopyAs
        path={`runs/${run.id}`}
        query={inGeneration(run)}
        command={["runs", "status", run.id]}
      />
    </p>
  );
}

/** Why it failed or does not go on, before anything else. */
function Trouble({ run }: { readonly run: Run }) {
  const { error, pause } = run;
  if (pause !== null) {
    const heading = isQuestionPause(pause) ? "This run waits for your answer\n" : "";
    const [title = "", ...lines] = (
      heading + visibleText(withoutHeldAdvice(pause.reason ?? "Paused"))
    ).split("\n");
    return (
      <Note look="warning" title={title}>
        <Reason text={lines.join("\n")} />
        <p>
          Paused by {visibleText(pause.by)} <Time at={pause.at} />. Running steps continue; no other
          step starts.
        </p>
      </Note>
    );
  }
  if (run.isWaiting) {
    return (
      <Note look="plain" title="This run waits for a limit">
        <p>
          The limit on concurrent runs with the key {visibleText(run.limitKey ?? "")} is reached.
          This run waits until an earlier run with that key has ended.
        </p>
      </Note>
    );
  }
  if (error === null) return null;
  const failed = failedStepOf(run, error);
  return (
    <Note look={run.state === "failed" ? "bad" : "plain"} title={failureText(error.message)}>
      {failed !== undefined && (
        <p>
          <Link
            to="/runs/$id"
            params={{ id: run.id }}
            search={{ ...inGeneration(run), step: failed }}
          >
            Show {visibleText(failed)}
          </Link>
        </p>
      )}
    </Note>
  );
}

/** Indented lines are a table, which scrolls sideways. Other lines wrap. */
function Reason({ text }: { readonly text: string }) {
  const blocks = text.match(/(?:^ .*\n?)+|^.+/gm) ?? [];
  return blocks.map((block, index) =>
    block.startsWith(" ") ? (
      // Focusable, so that the keyboard can scroll it.
      <pre key={index} className={styles.reasonTable} tabIndex={0}>
        {block}
      </pre>
    ) : (
      <p key={index}>{block}</p>
    ),
  );
}

const VIEW_LOOKS: Readonly<Record<ViewName, { readonly name: string; readonly icon: LucideIcon }>> =
  {
    conversation: { name: "Conversation", icon: MessagesSquare },
    time: { name: "Timeline", icon: ChartGantt },
    graph: { name: "Graph", icon: Workflow },
    table: { name: "Table", icon: Table2 },
  };

function ViewTabs({ view, isChat }: { readonly view: ViewName; readonly isChat: boolean }) {
  const search = useSearch({ from: "/runs/$id" });
  const navigate = useNavigate({ from: "/runs/$id" });
  return (
    <div className={styles.tabs} role="group" aria-label="View">
      {RUN_VIEWS.filter((name) => isChat || name !== "conversation").map((name) => {
        const { name: words, icon: Icon } = VIEW_LOOKS[name];
        return (
          <button
            key={name}
            type="button"
            aria-pressed={view === name}
            onClick={() => void navigate({ search: { ...search, view: name }, resetScroll: false })}
          >
            <Icon size={16} aria-hidden="true" />
            {words}
          </button>
        );
      })}
    </div>
  );
}

interface StepViewsProps {
  readonly details: RunDetails;
  readonly search: RunView;
  readonly view: ViewName;
  readonly tabs: ReactNode;
}

function StepViews({ details, search, view, tabs }: StepViewsProps) {
  const { run } = details;
  const navigate = useNavigate({ from: "/runs/$id" });
  const { step: selected } = search;
  const tree = useMemo(() => stepTree(run.steps), [run.steps]);
  const shown = useShownSteps(tree.steps, search);
  // The function itself has no times of its own, so its row would be empty. The table and the graph still list it.
  const timed = useMemo(() => shown.filter(({ name }) => name !== FUNCTION_STEP), [shown]);
  // Each selection is a step of the browser's history; each letter of a search is not.
  const change = (next: RunView, replace = false) =>
    void navigate({ search: next, replace, resetScroll: false });
  // A second click on the selected step gives the run itself back.
  const select = ({ name }: RunStep) => {
    const { step: _, ...others } = search;
    change(name === selected ? others : { ...others, step: name });
  };
  const props = { steps: shown, selected, onSelect: select };
  return (
    <div className={styles.views}>
      <div className={styles.view}>
        <div className={styles.bar}>
          {tabs}
          <StepFilter steps={run.steps} view={search} onChange={(next) => change(next, true)} />
        </div>
        {view === "time" && <Timeline run={run} tree={tree} {...props} steps={timed} />}
        {view === "table" && <StepTable tree={tree} {...props} />}
        {view === "graph" && (
          <Suspense>
            <StepGraph tree={tree} {...props} />
          </Suspense>
        )}
      </div>
      <RunPanel
        details={details}
        step={selected === undefined ? undefined : tree.byName.get(selected)}
        onClose={() => {
          const { step: _, ...others } = search;
          change(others);
        }}
      />
      {run.currentGeneration === null && <History run={run} />}
    </div>
  );
}
