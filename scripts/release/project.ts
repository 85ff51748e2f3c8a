/** A user's project: a folder, and a shell with one Node, npm and nothing of this clone. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";

/** Fits the options of `spawn`. */
export interface Project {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly uid?: number;
  readonly gid?: number;
  /** Of each program, in milliseconds. */
  readonly timeout?: number;
}

/** An install from git builds all packages, on a machine that other tests may share. */
const RUN_MS_MAX = 25 * 60_000;
const NOBODY = 65_534;

export const isRoot = process.getuid?.() === 0;

/** Makes an empty project below `folder`, for the account and the Node that run this. */
export function emptyProject(folder: string, name: string): Project {
  const cwd = join(folder, name);
  mkdirSync(cwd);
  writeFileSync(join(cwd, "package.json"), '{ "type": "module", "private": true }\n');
  const inherited = Object.entries(process.env).filter(
    ([key]) =>
      !/^(npm_(?!config_registry)|BATON_|INIT_CWD|DATABASE_URL|NODE_(COMPILE|TEST))/.test(key),
  );
  const path = (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter((entry) => !entry.includes("node_modules"));
  const env = {
    ...Object.fromEntries(inherited),
    PATH: [dirname(process.execPath), ...path].join(delimiter),
    XDG_CACHE_HOME: join(folder, "cache"),
    npm_config_audit: "false",
    npm_config_fund: "false",
    npm_config_prefer_offline: "true",
    npm_config_update_notifier: "false",
    // As the manual tells users of pnpm.
    pnpm_config_strict_dep_builds: "false",
    pnpm_config_store_dir: join(folder, "store"),
  };
  return { cwd, env };
}

/** Under root, hands the project to an account without privileges. Any other account is one already. */
export async function asNormalUser(project: Project): Promise<Project> {
  if (!isRoot) return project;
  const home = join(dirname(project.cwd), "home");
  mkdirSync(home, { recursive: true });
  await run(project, "chown", "-R", `${NOBODY}:${NOBODY}`, home, project.cwd);
  const env = {
    ...project.env,
    HOME: home,
    XDG_CACHE_HOME: join(home, ".cache"),
    npm_config_registry: await run(project, "npm", "config", "get", "registry"),
  };
  return { ...project, env, uid: NOBODY, gid: NOBODY };
}

/** Puts this version of Node first on the path, from its npm package. */
export async function onNode(project: Project, version: string): Promise<Project> {
  const name = `node-${process.platform}-${process.arch}`;
  const folder = dirname(project.cwd);
  const bin = join(folder, version, "package/bin");
  if (!existsSync(bin)) {
    const place = emptyProject(folder, version);
    const tarball = await run(place, "npm", "pack", "--loglevel=error", `${name}@${version}`);
    await run(place, "tar", "-xzf", tarball, "package/bin/node");
  }
  return { ...project, env: { ...project.env, PATH: [bin, project.env["PATH"]].join(delimiter) } };
}

/** Puts the newest npm of the registry first on the path. New major versions change what an install may do. */
export async function onLatestNpm(project: Project): Promise<Project> {
  const place = emptyProject(dirname(project.cwd), `npm-for-${basename(project.cwd)}`);
  await run(place, "npm", "install", "--prefer-offline=false", "npm@latest");
  const bin = join(place.cwd, "node_modules/.bin");
  return { ...project, env: { ...project.env, PATH: [bin, project.env["PATH"]].join(delimiter) } };
}

/** @returns standard output @throws Error with all output when the program fails */
export async function run(
  project: Project,
  program: string,
  ...words: readonly string[]
): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)(program, words, {
      timeout: RUN_MS_MAX,
      ...project,
    });
    return stdout.trim();
  } catch (error) {
    // The message has standard error only, and compilers report on standard output.
    if (error instanceof Error && "stdout" in error) error.message += String(error.stdout);
    throw error;
  }
}
