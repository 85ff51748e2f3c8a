/** The page behind an approval link: it shows what is asked, and takes the answer. It needs no sign-in: the link is the key. */
import type { FastifyReply } from "fastify";
import { Type } from "@fastify/type-provider-typebox";

import { LOCAL_ADMINISTRATOR, type Caller } from "../domain/scope.ts";
import { AppError } from "../errors.ts";
import type { ApprovalView } from "../workflows/operations/approvals.ts";
import type { Entrance } from "./entrance.ts";
import type { HttpApp } from "./rest/app.ts";

/** May do nothing but what the link allows. */
const APPROVER: Caller = { ...LOCAL_ADMINISTRATOR, name: "approval link", permissions: new Set() };
const FORM_BYTES_MAX = 16 * 1024;

export function approvalPage(app: HttpApp, entrance: Entrance): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser(
    "application/x-www-form-urlencoded",
    { parseAs: "string", bodyLimit: FORM_BYTES_MAX },
    (_request, body, done) => done(null, String(body)),
  );
  const params = Type.Object({ token: Type.String() });

  app.get("/approvals/:token", { schema: { hide: true, params } }, async (request, reply) => {
    const operations = await entrance.enterAs(APPROVER);
    const page = await operations.approvalGet(request.params.token).then(askPage, problemPage);
    return sendPage(reply, page);
  });

  app.post("/approvals/:token", { schema: { hide: true, params } }, async (request, reply) => {
    const form = new URLSearchParams(typeof request.body === "string" ? request.body : "");
    const operations = await entrance.enterAs(APPROVER);
    const decision = form.get("decision");
    if (decision !== "approve" && decision !== "reject") {
      const problem = `decision must be approve or reject, got ${JSON.stringify(decision)}`;
      return sendPage(reply.code(400), problemPage(new AppError("invalid_argument", problem)));
    }
    const isApproved = decision === "approve";
    const comment = form.get("comment") ?? "";
    const page = await operations
      .approvalDecide(request.params.token, { isApproved, comment })
      .then(() =>
        pageOf("Thank you", `<p>The step was ${isApproved ? "approved" : "rejected"}.</p>`),
      )
      .catch(problemPage);
    return sendPage(reply, page);
  });
}

function askPage({ workflow, step, isWaiting }: ApprovalView): string {
  const what = `<p>Workflow <b>${escapeHtml(workflow)}</b>, step <b>${escapeHtml(step)}</b></p>`;
  if (!isWaiting)
    return pageOf("Nothing to decide", `${what}<p>This step is not awaiting approval.</p>`);
  return pageOf(
    "Approve this step?",
    `${what}<form method="post"><label>Comment<textarea name="comment" maxlength="1000"></textarea></label>` +
      '<button name="decision" value="approve">Approve</button> ' +
      '<button name="decision" value="reject" class="reject">Reject</button></form>',
  );
}

function problemPage(error: unknown): string {
  if (!(error instanceof AppError)) throw error;
  return pageOf("This link does not work", `<p>${escapeHtml(error.message)}</p>`);
}

const STYLE =
  "body{font:16px/1.5 system-ui;max-width:30rem;margin:15vh auto;padding:0 1rem;color-scheme:light dark}" +
  "label,textarea{display:block;width:100%;box-sizing:border-box;margin-bottom:1rem}textarea{min-height:5rem}" +
  "button{font:inherit;padding:.5rem 1.25rem;border:0;border-radius:.5rem;background:#1a7f37;color:#fff}" +
  ".reject{background:#b42318}";

function pageOf(title: string, content: string): string {
  return (
    `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">` +
    `<title>${title}</title><style>${STYLE}</style><main><h1>${title}</h1>${content}</main></html>`
  );
}

function sendPage(reply: FastifyReply, page: string): FastifyReply {
  const policy =
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'";
  return reply
    .header("content-security-policy", policy)
    .type("text/html; charset=utf-8")
    .send(page);
}

function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
