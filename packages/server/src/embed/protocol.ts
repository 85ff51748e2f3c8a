/** What an application and `baton embed` tell each other, each as one line of JSON. See docs/protocol.md. */
import { socketFile, type Platform } from "@baton/sdk/internal";

/** On standard input, because other users can read a command line. */
export interface EmbedRequest {
  readonly databaseUrl?: string | undefined;
  /** Whether its holders answer {@link PASSWORD_QUESTION}. */
  readonly asksPassword?: boolean | undefined;
  readonly dataDirectory?: string | undefined;
  readonly serversMax?: number | undefined;
  readonly peerAddress?: string | undefined;
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** Of an earlier {@link Located}, so that a restart keeps the addresses. */
  readonly directory?: string | undefined;
}

/** On standard output. */
export interface Located {
  readonly directory: string;
  /** The server runs while a connection to this socket is open. */
  readonly hold: string;
}

/** On the socket `hold`. */
export interface Ready {
  readonly address: string;
  readonly httpSocket: string;
  readonly databaseUrl: string;
  /** SQL that checks a transaction of the application. Absent with BATON_OUTBOX=off. */
  readonly outboxProof?: string | undefined;
}

/** ASCII's "enquiry", which JSON never contains. A holder answers with a line: the password as a JSON string, or null. */
export const PASSWORD_QUESTION = "\u0005";

/** In place of either answer. */
export interface Refusal {
  readonly error: { readonly code: string; readonly message: string };
}

export type Sockets = Readonly<Record<"grpc" | "http", string>>;

export function socketsIn(directory: string, platform?: Platform): Sockets {
  return {
    grpc: socketFile(directory, "grpc", platform),
    http: socketFile(directory, "http", platform),
  };
}
