/** Shorter values are switches such as `true`, and would match ordinary words. */
const SECRET_LENGTH_MIN = 6;

/** For the output of tools, which can repeat what a registry has answered. */
export function withoutSecrets(text: string, environment: NodeJS.ProcessEnv): string {
  return Object.entries(environment)
    .flatMap(([name, value = ""]) => (/token|password|secret|_auth$/i.test(name) ? [value] : []))
    .filter((secret) => secret.length >= SECRET_LENGTH_MIN)
    .reduce((rest, secret) => rest.replaceAll(secret, "***"), text)
    .replaceAll(/(?<=:\/\/)[^\s/]+@/g, "***@");
}
