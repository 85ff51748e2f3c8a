/** A request that its caller may send again under the same id. */
export interface RepeatableRequest {
  /** The UUID that the caller has chosen, in lower case. */
  readonly requestId: string;
  /** Tells callers apart that have the same name, as the holders of run tokens do. */
  readonly holder: string | undefined;
  /** Equal for requests that ask for the same. */
  readonly fingerprint: string;
  /** Its change commits together with a receipt, so running it again is safe. */
  readonly hasReceipt: boolean;
}

export interface StoredResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
}

/** What is known of the first request with an id. */
export interface FirstRequest extends Pick<RepeatableRequest, "fingerprint" | "hasReceipt"> {
  /** It is `unknown` after a failure of the server, and when it has been running for so long that its server may have crashed. */
  readonly state: "running" | "unknown" | "done";
  /** Absent unless it is done, its response is still kept, and the caller's permissions are the same as they were then. */
  readonly response: StoredResponse | undefined;
}
