/** What a harmless program is. See "Harmless programs" in test/README.md. */
import type { Site } from "./site.ts";

/** Other software that a program needs. peers.ts installs it. */
export type Peer =
  | "Python"
  | "Prisma"
  | "Kafka"
  | "NATS"
  | "SeaweedFS"
  | "Podman"
  | "Kubernetes"
  | "PostgreSQL of Debian";

/** A program that uses a feature which a later release has corrected, and that had a right result before the correction. */
export interface HarmlessProgram {
  /** The first words of each row of the upgrade page that the program guards. Empty if the correction was withdrawn. */
  readonly rows: readonly string[];
  /** What the program returns on its release. */
  readonly outcome: unknown;
  readonly run: (site: Site) => Promise<unknown>;
  readonly needs?: Peer;
  /** The program uses only a server or only an SDK, or embeds its server. A run with the old SDK on today's server would add nothing. */
  readonly isUnmixed?: true;
}

/** By a sentence that says what the program does. */
export type HarmlessPrograms = Readonly<Record<string, HarmlessProgram>>;
