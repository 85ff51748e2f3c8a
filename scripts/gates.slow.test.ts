/** Breaks each gate once, in a copy of the clone: a gate that cannot fail guards nothing. */
import assert from "node:assert/strict";
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { after, before, describe, it } from "node:test";

import { lacksGo } from "../test/go-environment.ts";
import { lacksPython } from "../test/python-environment.ts";
import { GATES, runGate, type Gate } from "./gates/gates.ts";
import type { ToolResult } from "./gates/run-tool.ts";
import { git, missingHistory, RELEASES } from "./revisions.ts";
import { copyWorkingTree } from "./working-copy.ts";

const REPOSITORY = dirname(import.meta.dirname);

const noHistory = await missingHistory(REPOSITORY, RELEASES[0].commit);
const noPython = lacksPython();
/** The copy has no history of its own. */
const gitDirectory =
  noHistory === false ? await git(REPOSITORY, "rev-parse", "--absolute-git-dir") : "";

let clone: string;
before(() => {
  clone = copyWorkingTree(REPOSITORY);
});
after(() => rmSync(clone, { recursive: true, force: true }));

/** New text of a file, a change of its text, or its removal. */
type Planted = Readonly<Record<string, string | ((text: string) => string) | undefined>>;

/** What a gate says of the copy with some files changed; afterwards they are as before. */
async function gateWith(gate: Gate, planted: Planted): Promise<ToolResult> {
  const paths = Object.keys(planted).map((path) => join(clone, path));
  const originals = paths.map((path) => (existsSync(path) ? readFileSync(path) : undefined));
  for (const path of paths) plant(path, planted[relative(clone, path)]);
  const result = await runGate(clone, gate);
  paths.forEach((path, index) => {
    const original = originals[index];
    if (original === undefined) rmSync(path);
    else writeFileSync(path, original);
  });
  return result;
}

function plant(path: string, content: Planted[string]): void {
  if (content === undefined) rmSync(path);
  else {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(
      path,
      typeof content === "string"
        ? content
        : content(existsSync(path) ? readFileSync(path, "utf8") : ""),
    );
  }
}

function theGate(name: (typeof GATES)[number]["name"]): Gate {
  return GATES.find((gate) => gate.name === name) ?? assert.fail(name);
}

/** One planted fault and how the gate must speak of it. */
interface Fault {
  readonly files: Planted;
  readonly says: RegExp;
  readonly skip?: string | false;
}

interface Proof {
  readonly skip?: string | false;
  /** Further changes: harmless ones, or ones that spare the gate the files without a fault. */
  readonly files?: Planted;
  /** The gate gets the planted files as arguments. */
  readonly takesFiles?: boolean;
  /** What the gate must not speak of. */
  readonly allows?: Readonly<Record<string, RegExp>>;
}

/** Plants all faults together, runs the gate once, and has one test for each fault. */
function proves(gate: Gate, faults: Readonly<Record<string, Fault>>, proof: Proof = {}): void {
  describe(`the gate "${gate.name}"`, { skip: proof.skip }, () => {
    let result: ToolResult;
    before(async () => {
      const files = Object.values(faults).map((fault) => fault.files);
      const planted: Planted = Object.assign({}, proof.files, ...files);
      const paths = proof.takesFiles === true ? Object.keys(planted) : [];
      result = await gateWith({ ...gate, command: [...gate.command, ...paths] }, planted);
    });

    it("fails", () => {
      assert.equal(result.isOk, false);
    });
    for (const [name, { says, skip }] of Object.entries(faults)) {
      it(`finds ${name}`, { skip }, () => {
        assert.match(result.output, says);
      });
    }
    for (const [name, pattern] of Object.entries(proof.allows ?? {})) {
      it(`allows ${name}`, () => {
        assert.doesNotMatch(result.output, pattern);
      });
    }
  });
}

const SERVER = "packages/server/src";

/** A file of lint's and the rule that must speak of it. */
function breaks(rule: string, path: string, text: string): Fault {
  const escaped = path.replaceAll(/[./]/g, "\\$&");
  return { files: { [path]: text }, says: new RegExp(`^${escaped}:.*\\(${rule}\\)\\]$`, "m") };
}

/** An import that the directions forbid. */
function imports(from: string, to: string): Fault {
  return breaks("no-restricted-imports", `${from}.ts`, `export { a } from "${to}";\n`);
}

const FORBIDDEN_IMPORTS = [
  ["base", "../db/db.ts"],
  ["db/embedded", "../../engine/jobs/domain/job.ts"],
  ["engine", "../workflows/definitions/domain/program.ts"],
  ["schedules/transactions", "../../workflows/runs/store/timer.ts"],
  ["workflows/graphs/domain", "../../../compat/conductor/domain/outline.ts"],
  ["compat/conductor/interpreter", "../legacy/dialect.ts"],
  ["workflows/runs/operations", "../../decisions/transactions/deciders/graph-decider.ts"],
  ["notifications/dispatch", "../../schedules/store/tick.ts"],
  ["engine/queues/domain", "../store/lane.ts"],
  ["engine/jobs/domain", "node:fs"],
  ["compat/conductor/domain", "../../../api/http/http.ts"],
  ["engine/ordering/store", "../transactions/tickets.ts"],
  ["engine/jobs/store", "fastify"],
  ["engine/queues/transactions", "../dispatch/lanes.ts"],
  ["engine/outcomes/transactions", "../store/job-finish.ts"],
  ["engine/queues/dispatch", "../../../db/sql.ts"],
  ["engine/queues/dispatch", "pg"],
  ["engine/queues/dispatch", "../operations/tasks.ts"],
  ["engine/jobs/domain", "../../limits/domain/permits.ts"],
  ["workflows/graphs/domain", "../../functions/domain/history.ts"],
  ["engine/unlisted", "../jobs/domain/job.ts"],
  ["embed", "../cli/failure.ts"],
  ["cli", "@baton/torture"],
  ["outbox", "../api/ports.ts"],
  ["app", "../api/http/http.ts"],
  ["api/rest", "../../engine/queues/store/lane.ts"],
  ["api/rest", "../../engine/queues/operations/tasks.ts"],
  ["api/http", "../../compat/apis.ts"],
  ["kafka", "../compat/apis.ts"],
  ["cli", "../engine/queues/store/lane.ts"],
] as const;

const lint = theGate("lint");
proves(
  { ...lint, command: [...lint.command, "--format=unix"] },
  {
    "a floating promise": breaks(
      "no-floating-promises",
      `${SERVER}/zz-floating.ts`,
      "async function work(): Promise<void> {}\nwork();\n",
    ),
    "a promise where none is expected": breaks(
      "no-misused-promises",
      `${SERVER}/zz-misused.ts`,
      "declare const isDone: () => Promise<boolean>;\nif (isDone()) process.exit();\n",
    ),
    "a switch that forgets a member": breaks(
      "switch-exhaustiveness-check",
      `${SERVER}/zz-switch.ts`,
      'export function f(kind: "a" | "b"): number | undefined {\n  switch (kind) {\n    case "a":\n' +
        "      return 1;\n  }\n  return undefined;\n}\n",
    ),
    "an any": breaks("no-explicit-any", `${SERVER}/zz-any.ts`, "export const a: any = 1;\n"),
    "an any that came from outside": breaks(
      "no-unsafe-assignment",
      `${SERVER}/zz-unsafe.ts`,
      'export const a = { b: JSON.parse("1") };\n',
    ),
    "a non-null assertion": breaks(
      "no-non-null-assertion",
      `${SERVER}/zz-non-null.ts`,
      "export const f = (a?: string): string => a!;\n",
    ),
    "a narrowing assertion": breaks(
      "no-unsafe-type-assertion",
      `${SERVER}/zz-as.ts`,
      "export const f = (a: unknown): string => a as string;\n",
    ),
    "a type that is imported as a value": breaks(
      "consistent-type-imports",
      `${SERVER}/zz-import.ts`,
      'import { AppError } from "./base/errors.ts";\nexport const f = (a: AppError): string => a.code;\n',
    ),
    "a cycle of types": {
      files: {
        [`${SERVER}/zz-cycle-a.ts`]:
          'import type { B } from "./zz-cycle-b.ts";\nexport type A = B | 1;\n',
        [`${SERVER}/zz-cycle-b.ts`]:
          'import type { A } from "./zz-cycle-a.ts";\nexport type B = A | 2;\n',
      },
      says: /zz-cycle-a\.ts:.*\(no-cycle\)\]/,
    },
    "a timer that repeats": breaks(
      "no-restricted-globals",
      `${SERVER}/engine/zz-interval.ts`,
      "setInterval(() => undefined, 1_000);\n",
    ),
    "a console in the server": breaks(
      "no-console",
      `${SERVER}/engine/zz-console.ts`,
      'console.log("x");\n',
    ),

    ...Object.fromEntries(
      FORBIDDEN_IMPORTS.map(([from, to], index) => [
        `${from} that imports ${to}`,
        breaks(
          "import-directions",
          `${SERVER}/${from}/zz-${index}.ts`,
          `export { a } from "${to}";\n`,
        ),
      ]),
    ),
    "the SDK that imports the server": imports("packages/sdk/src/zz-a", "@baton/server"),
    "the SDK that imports tasks": imports("packages/sdk/src/zz-b", "../../tasks/src/index.ts"),
    "tasks that import the server": imports("packages/tasks/src/zz-a", "@baton/server"),
    "tasks that reach into the SDK": imports("packages/tasks/src/zz-b", "../../sdk/src/client.ts"),
    "the torture that reaches into the server": imports(
      "packages/torture/src/zz-a",
      "../../server/src/main.ts",
    ),
    "an import from a barrel": imports("packages/sdk/src/zz-c", "./index.ts"),
  },
  {
    takesFiles: true,
    files: {
      [`${SERVER}/base/zz.test.ts`]:
        'import { describe, it, test } from "node:test";\n\n' +
        'describe("a", () => {\n  it("b", async () => {});\n});\ntest("c", async () => {});\n',
      "packages/sdk/dist/index.bundler.mjs": "export const stale = 1;\n",
      "test/zz-built.ts": 'import * as sdk from "@baton/sdk";\n\nexport const a = sdk.task;\n',
    },
    allows: {
      "tests of node:test without await": /zz\.test\.ts.*floating/,
      "an import that only the sources of a built package satisfy": /zz-built\.ts/,
    },
  },
);

/** Narrows the folders that a tsconfig.json includes to the planted files in them. */
const onlyPlanted = (config: string): Proof => ({
  files: {
    [config]: (text) =>
      text.replace(/(?<="include": \[)[^\]]*/, (list) =>
        list.replaceAll(/"([^"]+)"/g, '"$1/**/zz*"'),
      ),
  },
});

const POLICY = {
  permission: "jobs:read",
  namespace: "existing",
  tasks: "refused",
  object: "none",
  payloads: "none",
};

function anOperationWithout(part: string): string {
  const policy = JSON.stringify({ ...POLICY, [part]: undefined });
  return `import { operation } from "./operation.ts";\nexport const a = operation({ ...(${policy} as const), run: async () => 1 });`;
}

const typeError = (name: string, text: string, code: string): Fault => ({
  files: { [`${SERVER}/base/zz-${name}.ts`]: `${text}\n` },
  says: new RegExp(`zz-${name}\\.ts.*${code}`),
});
proves(
  theGate("types"),
  {
    "a wrong type": typeError("type", 'export const a: number = "b";', "TS2322"),
    "an index that may find nothing": typeError(
      "index",
      "export const f = (a: readonly string[]): string => a[0];",
      "TS2322",
    ),
    "an optional property that is set to undefined": typeError(
      "optional",
      "export const a: { readonly b?: string } = { b: undefined };",
      "TS2375",
    ),
    ...Object.fromEntries(
      Object.keys(POLICY).map((part) => [
        `an operation without ${part}`,
        typeError(part, anOperationWithout(part), "TS2345"),
      ]),
    ),
    "an enum, which Node cannot run": typeError("enum", "export enum A {\n  B,\n}", "TS1294"),
    "a type error in a script of the house": {
      files: { "scripts/zz.ts": "export const a: number = process.argv;\n" },
      says: /scripts\/zz\.ts.*TS2322/,
    },
  },
  onlyPlanted("tsconfig.json"),
);

proves(
  theGate("types of the dashboard"),
  {
    "a wrong type in a screen": {
      files: { "packages/dashboard/src/zz.tsx": 'export const a = <p tabIndex="b" />;\n' },
      says: /src\/zz\.tsx.*TS2322/,
    },
  },
  onlyPlanted("packages/dashboard/tsconfig.json"),
);

proves(theGate("format"), {
  "an unformatted file": {
    files: { [`${SERVER}/zz-format.ts`]: "export const a = {b:1}\n" },
    says: /zz-format\.ts/,
  },
});

it("compiles the server without compat/ once main.ts omits it", async () => {
  const compat = globSync(`${SERVER}/compat/**/*.ts`, { cwd: clone });

  const { isOk, output } = await gateWith(theGate("types"), {
    ...Object.fromEntries(compat.map((file) => [file, undefined])),
    "tsconfig.json": (text) => text.replace(/(?<="include": \[)[^\]]*/, `"${SERVER}/main.ts"`),
    [`${SERVER}/main.ts`]: (text) =>
      text
        .replace('import("./compat/apis.ts")', "{ COMPATIBILITY_APIS: undefined }")
        .replaceAll(
          /^.*(\/compat\/|startEventHandlers|handlerSource|queueHandlers|publishersOf|conductorTranslations|platformMessages).*\n/gm,
          "",
        ),
  });

  assert.ok(isOk, output);
});

proves(theGate("unused code"), {
  "an export that nobody imports": {
    files: { [`${SERVER}/base/limits.ts`]: (text) => `${text}export const ZZ_UNUSED_MAX = 1;\n` },
    says: /ZZ_UNUSED_MAX/,
  },
  "a file that nobody imports": {
    files: { [`${SERVER}/zz-unused.ts`]: "export {};\n" },
    says: /zz-unused\.ts/,
  },
  "a dependency that nobody imports": {
    files: {
      "packages/sdk/package.json": (text) =>
        text.replace('"dependencies": {', '"dependencies": {\n    "zz-unused": "1.0.0",'),
    },
    says: /zz-unused\s+packages\/sdk\/package\.json/,
  },
});

const GENERATED = "packages/sdk/src/gen/baton/v1";
proves(theGate("generated code"), {
  "an edited file": {
    files: { [`${GENERATED}/job.ts`]: (text) => `${text}// edited\n` },
    says: /sdk\/src\/gen\/baton\/v1\/job\.ts differs/,
  },
  "a missing file": {
    // Some generators import the generated files of the TypeScript SDK, and would crash without one of those.
    files: { "python/src/batonq/gen/options.py": undefined },
    says: /batonq\/gen\/options\.py is missing/,
  },
  "a dependency that the root lacks": {
    files: {
      "packages/tasks/package.json": (text) => text.replace('"zod":', '"zz": "1.0.0", "zod":'),
    },
    says: /^package\.json differs/m,
  },
  "an entry point that an install from git lacks": {
    files: { "scripts/bundled/sdk/package.json": (text) => text.replace('"./time"', '"./zz"') },
    says: /bundled\/sdk\/package\.json differs/,
  },
  "a file without a contract": {
    files: { [`${GENERATED}/zz.ts`]: "export {};\n" },
    says: /sdk\/src\/gen\/baton\/v1\/zz\.ts comes from no contract/,
  },
});

const SOURCES = globSync(["packages/*/src/**/*.ts", "proto/**/*.proto"], {
  cwd: REPOSITORY,
  exclude: ["**/*.test.ts"],
}).map((file) => ({ file, text: readFileSync(join(REPOSITORY, file), "utf8") }));

/** Replaces a text in the source file that has it, wherever that is. */
function replaced(from: string, to: string): Planted {
  const { file } =
    SOURCES.find(({ text }) => text.includes(from)) ?? assert.fail(`no source has ${from}`);
  return { [file]: (text) => text.replace(from, to) };
}

const MIGRATIONS = "packages/server/migrations";
const ACCEPTED = [
  // Another item with the name of a removed one.
  "sdk > @baton/sdk > Fatal was removed",
  // No entry excuses the edit of a migration.
  `migrations > 0001-jobs.sql lost: ${/(?<=0001-jobs\.sql · ).*/.exec(readFileSync(join(REPOSITORY, "contracts/migrations.txt"), "utf8"))?.[0]}`,
  "cli > baton runs retry > --keep was removed",
];
proves(
  // Without --check: regenerating must fail, too.
  {
    name: "contracts",
    command: [
      "env",
      `GIT_DIR=${gitDirectory}`,
      ...theGate("contracts").command.filter((word) => word !== "--check"),
    ],
  },
  {
    "a renamed REST operation": {
      files: replaced('operationId: "listJobs"', 'operationId: "zz"'),
      says: /openapi > \/api\/v1\/jobs GET lost: listJobs/,
    },
    "a removed proto field": {
      files: replaced("  int32 slots = 5;\n", ""),
      says: /proto > .*"slots".*deleted/,
      skip: noHistory,
    },
    "a newly required option of the SDK": {
      files: replaced("export interface ListOptions {", "$&\n  zz: 1;"),
      says: /@baton\/sdk > ListOptions > zz is new and required/,
    },
    "a changed type of the built-in tasks": {
      files: replaced("readonly analysis?: AnalysisOptions", "readonly analysis?: string"),
      says: /@baton\/tasks > BuiltInTasksOptions > analysis lost: AnalysisOptions/,
    },
    "a removed name of the Python SDK": {
      files: { "python/src/batonq/__init__.py": (text) => text.replaceAll(/\bFatal\b/g, "Snooze") },
      says: /python > batonq > Fatal was removed/,
      skip: noPython,
    },
    "a removed test helper": {
      files: replaced("export function standIns", "function standIns"),
      says: /@baton\/server\/testing > standIns was removed/,
    },
    "a removed flag, also when the snapshot was edited to match": {
      files: {
        ...replaced('"--forget"', '"--harmless"'),
        "contracts/cli.txt": (text) => text.replace("--forget", "--harmless"),
      },
      says: /baton login > --forget was removed/,
      skip: noHistory,
    },
    "a renamed field of --json": {
      files: replaced("writeJson({ cancelledCount,", "writeJson({ harmless: cancelledCount,"),
      says: /json > baton cancel .* > cancelledCount was removed/,
    },
    "a command with --json and no sample": {
      files: replaced(
        'new Command("completion")',
        'new Command("completion").option("--json").option("--harmless")',
      ),
      says: /baton completion --json needs a line/,
    },
    "a changed default of a setting": {
      files: replaced(".default(8080)", ".default(8081)"),
      says: /http_port lost: default 8080/,
    },
    "an accepted change that was not made": {
      files: {},
      says: /"sdk > @baton\/sdk > Fatal was removed" matches no change/,
      skip: noHistory,
    },
    "an edited migration": {
      files: { [`${MIGRATIONS}/0001-jobs.sql`]: (text) => `${text}-- edited\n` },
      says: /^migrations > 0001-jobs\.sql lost: sha256/m,
    },
    "a new migration below a released one": {
      files: { [`${MIGRATIONS}/0076-zz.sql`]: "select;\n" },
      says: /0076-zz\.sql is new, and needs a number from/,
    },
  },
  {
    files: {
      [`${MIGRATIONS}/9999-harmless.sql`]: "select;\n",
      "contracts/accepted.txt": (text) =>
        `${text}\n${ACCEPTED.join("\n")}\n  The test of this gate needs them.\n`,
      ...replaced('"--keep <step>"', '"--harmless <step>"'),
      ...replaced(
        'export interface ResultOptions extends Durations<"timeout"> {',
        "$&\n  harmless?: 1;",
      ),
    },
    allows: {
      "additions, and records none": /harmless|recorded/,
      "an accepted change": /baton runs retry > --keep was removed/,
    },
  },
);

proves(theGate("proto style"), {
  "a contract in the wrong folder": {
    files: { "proto/baton/v1/zz.proto": 'syntax = "proto3";\npackage baton.v2;\nmessage Zz {}\n' },
    says: /zz\.proto.*baton\.v2/,
  },
});

proves(theGate("lock file"), {
  "a package of another platform that has no entry": {
    files: {
      "package-lock.json": (text) =>
        text.replace('"node_modules/@bufbuild/buf-darwin-x64"', '"node_modules/zz"'),
    },
    says: /no entry for node_modules\/@bufbuild\/buf-darwin-x64/,
  },
});

proves(
  {
    name: "packages",
    command: ["node", "--conditions=source", "scripts/release.ts", "--pack-only"],
  },
  {
    "an entry of a package that is not in it": {
      files: {
        "packages/sdk/package.json": (text) => text.replace("./dist/testing.js", "./dist/zz.js"),
      },
      says: /dist\/zz\.js/,
    },
  },
);

proves(theGate("schema"), {
  "a dump that is not what the migrations give": {
    files: { "docs/schema.sql": (text) => `${text}create table zz ();\n` },
    says: /schema\.sql/,
  },
});

const fenced = (info: string, text: string): string => `\n\`\`\`${info}\n${text}\n\`\`\`\n`;
const document = (name: string, text: string, says: RegExp): Fault => ({
  files: { [`docs/zz-${name}.md`]: `# Zz\n\n${text}\n` },
  says,
});
/** Checking and running the real examples is most of the gate's time. */
const withoutExamples: Planted = Object.fromEntries(
  globSync(["*.md", "{bench,deploy,docs,examples,packages/*}/*.md"], { cwd: REPOSITORY }).map(
    (file) => [file, (text: string) => text.replaceAll(/(```\w+) (run|check)$/gm, "$1 show")],
  ),
);
proves(
  theGate("docs"),
  {
    "a link to no file": document("link", "[a](nothing.md)", /zz-link\.md:3: .*leads to no file/),
    "a link to no heading": document(
      "anchor",
      "[a](errors.md#nothing)",
      /zz-anchor\.md:3: .*leads to no heading/,
    ),
    "a path that does not exist": document(
      "path",
      "`packages/server/src/nothing.ts`",
      /zz-path\.md:3: .*does not exist/,
    ),
    "a code block without a word": document(
      "word",
      fenced("ts", "1;"),
      /zz-word\.md:4: .*must say/,
    ),
    "a code block in another name of its language": document(
      "alias",
      fenced("bash", "ls"),
      /zz-alias\.md:4: .*expected ts, js or sh/,
    ),
    "Python without a word": document(
      "python",
      fenced("python", "1"),
      /zz-python\.md:4: .*must say/,
    ),
    "Go without a word": document("go", fenced("go", "1"), /zz-go\.md:4: .*must say/),
    "JSON that is none": document("json", fenced("json", "{,}"), /zz-json\.md:4: .*is no JSON/),
    "a shell block that calls no script": document(
      "script",
      fenced("sh check", "npm run nothing"),
      /zz-script\.md:4: .*npm run nothing/,
    ),
    "a shell block that is no script": document(
      "shell",
      fenced("sh check", "if then"),
      /zz-shell\.md:4: .*no shell script/,
    ),
    "a shell block that fails": document(
      "fails",
      fenced("sh run", "false"),
      /zz-fails\.md:4: .*fails/,
    ),
    "TypeScript that does not type-check": document(
      "types",
      fenced("ts check", 'const a: number = "b";'),
      /zz-types\.md-4\.ts\(5,7\): error TS2322/,
    ),
    "JavaScript that does not type-check": document(
      "js",
      fenced("js check", "Math.nothing();"),
      /zz-js\.md-4\.mjs\(5,6\): error TS2339/,
    ),
    "two files of one name": document(
      "name",
      `${fenced("ts check", "// zz.ts\nexport const a = 1;")}${fenced("ts check", "// zz.ts\nexport {};")}`,
      /zz-name\.md:4: .*differs from another one that is named zz\.ts/,
    ),
    "TypeScript that fails": document(
      "boom",
      fenced("ts run", 'throw new Error("boom");'),
      /zz-boom\.md:4: .*fails:[\s\S]*Error: boom/,
    ),
    "a code without a heading, and a heading without a code": {
      files: {
        "docs/errors.md": (text) => text.replace("### `job_not_found`", "### `job_not_there`"),
      },
      says: /job_not_there has a heading[\s\S]*job_not_found of errors\.ts has no heading/,
    },
    "another status than the code has": {
      files: { [`${SERVER}/base/errors.ts`]: (text) => text.replace("http: 503", "http: 500") },
      says: /errors\.md:\d+: expected "HTTP 500 · gRPC UNAVAILABLE/,
    },
    "a diagram that is not what the table says": {
      files: {
        [`${SERVER}/engine/jobs/domain/job.ts`]: (text) =>
          text.replace('dead: ["queued"],', "dead: [],"),
      },
      says: /job-reference\.md: state-diagram is not what/,
    },
  },
  { files: withoutExamples },
);

for (const name of ["python lint (ruff)", "python format (ruff)"] as const) {
  const fault = { files: { "bench/zz.py": "import  os\n" }, says: /bench\/zz\.py/ };
  proves(theGate(name), { "untidy code outside the SDK": fault }, { skip: noPython });
}

proves(
  theGate("python types (mypy)"),
  {
    "a function without annotations": {
      files: { "python/src/batonq/zz.py": "def a(b): ...\n" },
      says: /zz\.py:1: .*no-untyped-def/,
    },
    "a code block that misuses the SDK": document(
      "mypy",
      fenced("python check", "import batonq\nbatonq.Client(uri='a')"),
      /docs\/zz-mypy\.md:6: .*"uri"/,
    ),
  },
  { files: withoutExamples, skip: noPython },
);

proves(
  theGate("go (gofmt, vet, staticcheck, generated code, guide)"),
  {
    "unformatted code": {
      files: { "go/internal/zz/format.go": "package  zz\n" },
      says: /gofmt.*\n.*format\.go/,
    },
    "a wrong format string": {
      files: {
        "go/internal/zz/vet.go": 'package zz\n\nimport "fmt"\n\nvar A = fmt.Sprintf("%d", "a")\n',
      },
      says: /vet\.go:5.*wrong type/,
    },
    "an unused function": {
      files: { "go/internal/zz/unused.go": "package zz\n\nfunc unused() {}\n" },
      says: /unused\.go:3.*U1000/,
    },
    "generated code that is stale": {
      files: { "proto/baton/v1/value.proto": (text) => `${text}\nmessage Zz {}\n` },
      says: /value\.pb\.go differs/,
    },
    "a code block that misuses the SDK": document(
      "vet",
      fenced(
        "go check",
        'package a\n\nimport baton "baton.invalid/baton.git/go"\n\nvar _ = baton.Config{URI: "a"}',
      ),
      /docs\/zz-vet\.md:9.*URI/,
    ),
  },
  { skip: lacksGo() },
);

proves(theGate("house rules"), {
  "a second statement that leases jobs": {
    files: {
      [`${SERVER}/engine/lease/store/zz-lease.ts`]:
        "sql`update baton.job set state = 'running'`;\n",
    },
    says: /zz-lease\.ts: only lease-transition\.ts/,
  },
  "a question for the operating system outside its module": {
    files: { [`${SERVER}/base/zz-system.ts`]: "export const system = process.platform;\n" },
    says: /zz-system\.ts: line 1: only .* may ask for the operating system/,
  },
  "a further file of the engine that names Conductor": {
    files: { [`${SERVER}/engine/jobs/domain/zz-poll.ts`]: "// Only Conductor needs this.\n" },
    says: /zz-poll\.ts: line 1: Conductor stays in compat/,
  },
  "a file that is listed as naming Conductor, and does not": {
    files: { [`${SERVER}/engine/limits/store/reservation.ts`]: "export {};\n" },
    says: /reservation\.ts: remove it from CONDUCTOR_FILES/,
  },
  "a file name that says nothing": {
    files: { [`${SERVER}/api/utils.ts`]: "export {};\n" },
    says: /api\/utils\.ts: name the file/,
  },
  "a file name in another case": {
    files: { [`${SERVER}/zzFile.ts`]: "export {};\n" },
    says: /zzFile\.ts: file names are kebab-case/,
  },
  "an index inside a package": {
    files: { [`${SERVER}/api/index.ts`]: "export {};\n" },
    says: /api\/index\.ts: index files/,
  },
  "an export of everything": {
    files: { [`${SERVER}/zz-star.ts`]: 'export * from "./base/errors.ts";\n' },
    says: /zz-star\.ts: line 1: export by name/,
  },
  "a test that hides the others": {
    files: { [`${SERVER}/zz.test.ts`]: ["it", 'only("a", () => {});\n'].join(".") },
    says: /zz\.test\.ts: line 1: a test with "only"/,
  },
  "a to-do without an issue": {
    files: { [`${SERVER}/zz-todo.ts`]: ["// TO", "DO: later\n"].join("") },
    says: /zz-todo\.ts: line 1: name the issue/,
  },
  "a path of one machine": {
    files: { "docs/zz.md": ["See /home", "somebody", "baton.\n"].join("/") },
    says: /zz\.md: line 1: a path of one machine/,
  },
  "white space at the end of a line": {
    files: { "proto/zz.proto": "// a \n" },
    says: /zz\.proto: line 1: white space/,
  },
  "a merge conflict": {
    files: { "docs/zz-conflict.md": `${"<".repeat(7)} ours\n` },
    says: /zz-conflict\.md: line 1: a merge conflict/,
  },
  "a file without a new line at its end": {
    files: { "docs/zz-end.md": "a" },
    says: /zz-end\.md: a file ends with one new line/,
  },
  "a lock that names a registry": {
    files: {
      "package-lock.json": (text) =>
        text.replace('"packages": {', '"packages": {\n"a": { "resolved": "https://b/c" },'),
    },
    says: /package-lock\.json: line \d+: the address of a registry/,
  },
  "a changelog without news": {
    files: { "CHANGELOG.md": "# Changelog\n\n## [Unreleased]\n\n## [0.1.0]\n\n- a\n" },
    says: /CHANGELOG\.md: say under Unreleased/,
  },
});
