/** For a URL of a managed PostgreSQL that cannot work, the URL of the same provider that does. */
import { errorCode } from "./error-code.ts";

type Problem = "pooler" | "standby" | "unreachable" | "user";

const DIRECT = "Use the direct connection:";

/** Each pattern is matched against `user@host:port/database`. */
const REMEDIES: readonly (readonly [Problem, RegExp, replacement: string, advice: string])[] = [
  ["pooler", /(\.pooler\.supabase\.com):6543/, "$1:5432", "Use Supabase's session pooler:"],
  ["pooler", /(\.supabase\.co):6543/, "$1:5432", DIRECT],
  ["pooler", /-pooler(\..*\.neon\.tech)/, "$1", DIRECT],
  ["pooler", /(\.postgres\.database\.azure\.com):6432/, "$1:5432", DIRECT],
  ["pooler", /(\.ondigitalocean\.com):25061.*/, "$1:25060/DATABASE", DIRECT],
  ["standby", /\.cluster-ro-(.*\.rds\.amazonaws\.com)/, ".cluster-$1", "Use the writer endpoint:"],
  [
    "unreachable",
    /@db\.(\w+)\.supabase\.co(:\d+)?/,
    ".$1@POOLER.pooler.supabase.com:5432",
    "This host has only IPv6. Without it, use the session pooler, whose host is under Connect in Supabase's dashboard:",
  ],
  [
    "user",
    /^([^.@]+)(@.*\.pooler\.supabase\.com)/,
    "$1.PROJECT$2",
    "Supabase's pooler needs the project's id in the user name:",
  ],
];

/** It has neither the password nor the parameters of the URL. */
export function providerRemedy(url: string | undefined, problem: Problem): string | undefined {
  const { username, host, pathname } = URL.parse(url ?? "") ?? {};
  const address = `${username}@${host}${pathname}`;
  const remedy = REMEDIES.find(([kind, pattern]) => kind === problem && pattern.test(address));
  if (remedy === undefined) return undefined;
  const [, pattern, replacement, advice] = remedy;
  return `${advice} postgres://${address.replace(pattern, replacement).replace("@", ":PASSWORD@")}`;
}

/** Gives the error of a new connection a `remedy`, if one is known. */
export function withRemedy<Failure>(error: Failure, url: string | undefined): Failure {
  if (!(error instanceof Error)) return error;
  if (/pg_hba.*SSL (on|encryption)/.test(error.message)) {
    const remedy =
      "Allow this login in pg_hba.conf. If the server accepts it only without TLS, add sslmode=disable to DATABASE_URL.";
    return Object.assign(error, { remedy });
  }
  const isUnreachable = /^(ENOTFOUND|E(NET|HOST)UNREACH|EADDRNOTAVAIL|EAI_)/.test(errorCode(error));
  const remedy = /no encryption|SSL (off|(connection is )?required)|is insecure/.test(error.message)
    ? "If the server requires TLS, add sslmode=require or sslmode=verify-full to DATABASE_URL."
    : (parameterRemedy(error, url) ?? providerRemedy(url, isUnreachable ? "unreachable" : "user"));
  return remedy === undefined ? error : Object.assign(error, { remedy });
}

/** The URL may work for psql, because psql follows a parameter that Baton does not. See other-target.ts. */
function parameterRemedy(error: Error, url = ""): string | undefined {
  if (errorCode(error) === "3D000" && /[?&]dbname=/.test(url))
    return "Name the database in the path of the URL: Baton does not follow the parameter dbname there.";
  return /^E[A-Z_]+$/.test(errorCode(error)) && /[?&](hostaddr|service)=/.test(url)
    ? "Baton follows neither hostaddr nor service in a URL. Put the address into the URL's host, or write keywords: host=NAME hostaddr=ADDRESS."
    : undefined;
}
