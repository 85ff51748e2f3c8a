/**
 * The page behind an approval link shows the question and accepts the decision. The link is the only credential, unless the step names
 * approvers.
 */
import type { FastifyReply, FastifyRequest } from "fastify";
import { Type } from "@fastify/type-provider-typebox";

import type { Entrance } from "../../app/entrance.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { isJsonObject, readJson } from "../../base/json/exact-json.ts";
import { ANONYMOUS_AUTHORIZATION, LOCAL_ADMINISTRATOR, type Caller } from "../../base/scope.ts";
import type { ApprovalView } from "../../workflows/runs/domain/run-view.ts";
import type { HttpApp } from "./app.ts";
import { factsOf } from "./enter.ts";

/** The caller for the visitor of a link. It has no permissions, so only the link's token authorizes its calls. */
const APPROVER: Caller = { ...LOCAL_ADMINISTRATOR, name: "approval link", permissions: new Set() };
const FORM = "application/x-www-form-urlencoded";
const FORM_BYTES_MAX = 16 * 1024;

export function approvalPage(app: HttpApp, entrance: Entrance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    FORM,
    { parseAs: "string", bodyLimit: FORM_BYTES_MAX },
    (_request, body, done) => done(null, String(body)),
  );
  app.addContentTypeParser("*", ({ headers }, _body, done) => {
    const message = `expected a form with content-type ${FORM}, such as decision=approve, got ${headers["content-type"] ?? "none"}`;
    done(new AppError("unsupported_media_type", message));
  });
  const params = Type.Object({ token: Type.String() });

  const options = { schema: { hide: true, params } };
  const asLink = async ({ ip }: FastifyRequest) => entrance.enterAs({ ...APPROVER, address: ip });

  app.get("/approvals/:token", options, (request, reply) =>
    sendPage(reply, async () =>
      askPage(
        await (await asLink(request)).approvalGet(request.params.token),
        isAnonymous(request),
      ),
    ),
  );

  app.post("/approvals/:token", options, (request, reply) =>
    sendPage(reply, async () => {
      const form = new URLSearchParams(typeof request.body === "string" ? request.body : "");
      const decision = form.get("decision");
      if (decision !== "approve" && decision !== "reject") {
        const problem = `decision must be approve or reject, got ${JSON.stringify(decision)}`;
        throw new AppError("invalid_argument", problem);
      }
      const { token } = request.params;
      const anonymous = await asLink(request);
      // An invalid link is ignored here. `approvalDecide` refuses it below, so that the audit log records the refusal.
      const asked = await anonymous.approvalGet(token).catch(() => undefined);
      const operations =
        asked?.approvers === undefined || isAnonymous(request)
          ? anonymous
          : await entrance.enter({ namespace: undefined, from: factsOf(request) });
      const isApproved = decision === "approve";
      await operations.approvalDecide(token, { isApproved, comment: form.get("comment") ?? "" });
      return pageOf("Thank you", `<p>The step was ${isApproved ? "approved" : "rejected"}.</p>`);
    }),
  );
}

const SIGN_IN =
  '<p>Only its approvers can decide about this step. <a href="../ui/" target="_blank">Sign in</a> first, then decide on this page.</p>';

const USE_DASHBOARD =
  '<p>Only its approvers can decide about this step, in the <a href="../ui/">dashboard</a>.</p>';

/** Whether the request is marked as anonymous. Its visitor cannot sign in on this page, and is sent to the dashboard. */
function isAnonymous({ headers }: FastifyRequest): boolean {
  return headers.authorization === ANONYMOUS_AUTHORIZATION;
}

function askPage(
  { workflow, step, title, details, approvers, isWaiting }: ApprovalView,
  isPublic: boolean,
): string {
  const place = workflow === "" ? "Step" : `Workflow <b>${escapeHtml(workflow)}</b>, step`;
  const what = `<p>${place} <b>${escapeHtml(step)}</b></p>`;
  if (!isWaiting)
    return pageOf("Nothing to decide", `${what}<p>This step is not awaiting approval.</p>`);
  if (approvers && isPublic) return pageOf("Approval needed", what + USE_DASHBOARD);
  return pageOf(
    title === undefined ? "Approve this step?" : escapeHtml(title),
    `${details === undefined ? "" : detailsHtml(details)}${what}${approvers ? SIGN_IN : ""}<form method="post"><label>Comment<textarea name="comment" maxlength="1000"></textarea></label>` +
      '<button name="decision" value="approve">Approve</button> ' +
      '<button name="decision" value="reject" class="reject">Reject</button></form>',
  );
}

/** An object as a list of its members, anything else as text. @param details JSON text */
function detailsHtml(details: string): string {
  const value = readJson(details);
  const shown = (one: unknown): string =>
    escapeHtml(typeof one === "string" ? one : JSON.stringify(one, undefined, 2));
  if (!isJsonObject(value)) return `<p class="value">${shown(value)}</p>`;
  const members = Object.entries(value).map(
    ([name, one]) => `<dt>${shown(name)}<dd class="value">${shown(one)}`,
  );
  return `<dl>${members.join("")}</dl>`;
}

function problemPage({ code, message }: AppError): string {
  if (code === "unauthenticated") return pageOf("You are not signed in", SIGN_IN);
  return pageOf("This link does not work", `<p>${escapeHtml(message)}</p>`);
}

const STYLE =
  "html{color-scheme:light dark}body{font:16px/1.5 system-ui;max-width:30rem;margin:8vh auto;padding:0 1rem}" +
  "label,textarea{display:block;width:100%;box-sizing:border-box;margin-bottom:1rem}textarea{min-height:5rem;font:inherit}" +
  "button{font:inherit;padding:.75rem 1.5rem;border:0;border-radius:.5rem;background:#1a7f37;color:#fff}" +
  ".reject{background:#b42318;margin-left:1rem}h1{font-size:1.5rem;line-height:1.25}h1,dl,.value{overflow-wrap:anywhere}.value{white-space:pre-wrap}" +
  "dl{display:grid;grid-template-columns:fit-content(40%) 1fr;gap:.25rem 1rem}dt{opacity:.75}dd{margin:0}";

function pageOf(title: string, content: string): string {
  return (
    `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">` +
    `<title>${title}</title><style>${STYLE}</style><main><h1>${title}</h1>${content}</main></html>`
  );
}

async function sendPage(reply: FastifyReply, make: () => Promise<string>): Promise<FastifyReply> {
  const page = await make().catch((error: unknown) => {
    if (!(error instanceof AppError)) throw error;
    void reply.code(ERRORS[error.code].http);
    return problemPage(error);
  });
  const policy =
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";
  return reply
    .header("content-security-policy", policy)
    .type("text/html; charset=utf-8")
    .send(page);
}

/** Escapes text for HTML. Control and bidirectional characters become visible escapes, because they could hide or reorder an amount. */
function escapeHtml(text: string): string {
  return text
    .replaceAll(
      /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu,
      (hidden) => `\\u${hidden.charCodeAt(0).toString(16).padStart(4, "0")}`,
    )
    .replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
