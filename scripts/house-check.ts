/**
 * House rules that no other tool knows, each one function over a file's path and text. Why each one stands is in
 * CONTRIBUTING.md.
 */
import { globSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

const TEXT = /\.(ts|tsx|mjs|js|json|md|sql|proto|ya?ml|sh|py|go|toml)$|^\.ci\/run$/;
const CODE = /\.(ts|tsx|mjs|js)$/;
const EXCLUDED = /^(node_modules|dist|gen|coverage|venv|\.git|\.baton)$/;
/** Names that say nothing, so everything ends up in them. */
const EMPTY_NAMES =
  /^(utils?|helpers?|common|lib|misc|shared|types|interfaces|constants)\.(ts|tsx|mjs|js)$/;

const PLATFORM_FILES = [
  "packages/sdk/src/platform/platform.ts",
  "scripts/launch/platform.mjs",
  "python/src/batonq/operating_system.py",
];
const PLATFORM_QUESTION =
  /\b(?:process|os|sys)\.(?:platform|arch)\b|\bos\.(?:name|uname|type)\b|\bplatform\.system\b|"(?:win32|darwin)"|\b(?:platform|arch)\b.*\} (?:from "node:(?:os|process)"|= process;)/;

/**
 * The files of the engine and of workflows that name Conductor, because stored data, a message or the reason for a special case does.
 * Do not add to this list. What only Conductor needs belongs in `compat`.
 */
const CONDUCTOR_FILES = [
  "engine/cluster/store/lineage.ts",
  "engine/jobs/domain/built-in-tasks.ts",
  "engine/jobs/domain/check-spec.ts",
  "engine/jobs/domain/new-job.ts",
  "engine/jobs/domain/secret-use.ts",
  "engine/jobs/operations/job-policy.ts",
  "engine/limits/store/reservation.ts",
  "engine/retention/store/kept.ts",
  "engine/submit/dispatch/owned-jobs.ts",
  "workflows/decisions/transactions/child-runs.ts",
  "workflows/definitions/domain/compile-workflow.ts",
  "workflows/definitions/domain/definition.ts",
  "workflows/definitions/domain/dialect.ts",
  "workflows/definitions/domain/program.ts",
  "workflows/definitions/domain/translated-fields.ts",
  "workflows/graphs/domain/start-work.ts",
  "workflows/interpreters/domain/interpreter.ts",
  "workflows/messages/transactions/send-message.ts",
  "workflows/repairs/operations/run-changes.ts",
  "workflows/repairs/transactions/ask-tree.ts",
  "workflows/repairs/transactions/guard-repair.ts",
  "workflows/runs/domain/opaque-input.ts",
  "workflows/runs/domain/run-history.ts",
  "workflows/runs/domain/run-schemas.ts",
  "workflows/starts/dispatch/keyed-run.ts",
  "workflows/starts/operations/run-starts.ts",
];

type Rule = (file: string, text: string) => readonly string[];

const RULES: readonly Rule[] = [
  function name(file) {
    if (!CODE.test(file)) return [];
    if (EMPTY_NAMES.test(basename(file))) return ["name the file after what it does"];
    // Routes of the dashboard are named by their paths.
    const isKebab = /^[a-z0-9]+([-.][a-z0-9]+)*$/.test(basename(file)) || file.includes("/routes/");
    return isKebab ? [] : ["file names are kebab-case"];
  },

  function barrel(file, text) {
    if (!CODE.test(file)) return [];
    // A versioned entry must offer every name that its original entry gains.
    if (/^packages\/[\w-]+\/src\/v\d+(-\w+)?\.ts$/.test(file)) return [];
    const isExported = /^packages\/[\w-]+\/src\/index\.ts$/.test(file);
    const isIndex = /^index\.(ts|tsx|mjs|js)$/.test(basename(file));
    return [
      ...(isIndex && !isExported ? ["index files stand only where a package's exports point"] : []),
      // Generated files are exported whole: the proto files already list their names.
      ...lines(text, /^export \*(?! from "\.\/(?:gen\/|wire\.ts))/).map(
        (line) => `line ${line}: export by name, not with *`,
      ),
    ];
  },

  function onlyOneTest(file, text) {
    if (!file.endsWith(".test.ts")) return [];
    return lines(text, /\b(it|test|describe|suite)\.only\(|\bonly: true\b/).map(
      (line) => `line ${line}: a test with "only" hides the others`,
    );
  },

  function leaseTransition(file, text) {
    const isProduct = /^packages\/server\/src\/(?!.*\.test\.ts$)/.test(file);
    if (!isProduct || file.endsWith("/lease-transition.ts")) return [];
    // By the table's constraints, no update can lease a job without setting its state and its worker.
    const changes = text.match(/\bupdate\s+baton\.job\s[^`]*?(?=\bwhere\b|`)/g) ?? [];
    return changes
      .filter((change) =>
        /(\bset|,)\s+(attempt = (job\.)?attempt - |worker_id = (?!null)|state = 'running')/.test(
          change,
        ),
      )
      .map(
        () => "only lease-transition.ts may lease a job or undo that, because copies drift apart",
      );
  },

  function platform(file, text) {
    const isProduct = /^(?:packages\/\w+\/src|python\/src|scripts\/launch)\b(?!.*\.test\.ts$)/.test(
      file,
    );
    if (!isProduct || PLATFORM_FILES.includes(file)) return [];
    return lines(text, PLATFORM_QUESTION).map(
      (line) => `line ${line}: only ${PLATFORM_FILES.join(", ")} may ask for the operating system`,
    );
  },

  function conductor(file, text) {
    const isChecked = /^packages\/server\/src\/(engine|workflows)\/(?!.*\.test\.ts$)/.test(file);
    if (!isChecked || !CODE.test(file)) return [];
    const mentions = lines(text, /conductor/i);
    if (CONDUCTOR_FILES.includes(file.replace("packages/server/src/", "")))
      return mentions.length > 0 ? [] : ["remove it from CONDUCTOR_FILES in house-check.ts"];
    return mentions.map(
      (line) => `line ${line}: Conductor stays in compat; move the code, or state the general rule`,
    );
  },

  function todo(_file, text) {
    return lines(text, /\b(TO[D]O|FIX[M]E)\b(?!.*#\d)/).map(
      (line) => `line ${line}: name the issue of what is to be done, as #123`,
    );
  },

  function machine(_file, text) {
    return lines(text, /["'`\s(](\/home\/\w+\/|\/Users\/\w+\/)/).map(
      (line) => `line ${line}: a path of one machine`,
    );
  },

  function whitespace(_file, text) {
    const problems = lines(text, /[ \t]+$|\r/).map(
      (line) => `line ${line}: white space at its end`,
    );
    const conflicts = lines(text, /^(<{7}|>{7}) /).map((line) => `line ${line}: a merge conflict`);
    const end = text === "" || (text.endsWith("\n") && !text.endsWith("\n\n"));
    return [...problems, ...conflicts, ...(end ? [] : ["a file ends with one new line"])];
  },

  function lockedHosts(file, text) {
    if (basename(file) !== "package-lock.json") return [];
    // An address would tie every clone to the registry of the last npm install.
    return lines(text, /"resolved": "https?:/).map(
      (line) =>
        `line ${line}: the address of a registry; set omit-lockfile-registry-resolved in npm`,
    );
  },

  function changelog(file, text) {
    if (file !== "CHANGELOG.md") return [];
    const unreleased = /^## \[?Unreleased\]?$([\s\S]*?)(?=^## |(?![\s\S]))/m.exec(text)?.[1];
    return unreleased?.includes("\n- ") === true
      ? []
      : ["say under Unreleased what users will notice"];
  },
];

const root = dirname(import.meta.dirname);
const files = globSync(["**/*", ".ci/*", ".github/**/*", ".*.json"], {
  cwd: root,
  exclude: (path) => EXCLUDED.test(basename(path)),
})
  .map((file) => file.replaceAll("\\", "/"))
  .filter((file) => TEXT.test(file));

const problems = files.sort().flatMap((file) => {
  const text = readFileSync(join(root, file), "utf8");
  return RULES.flatMap((rule) => rule(file, text).map((problem) => `${file}: ${problem}`));
});
for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
console.log(`${files.length} files checked`);

/** Numbers of the lines that match. */
function lines(text: string, pattern: RegExp): readonly number[] {
  return text.split("\n").flatMap((line, index) => (pattern.test(line) ? [index + 1] : []));
}
