/** Something wrong with an installation, as the start and `baton doctor` report it. */
export interface Finding {
  /** An error means that work is lost, wrong or stuck. */
  readonly severity: "error" | "warning";
  /** What was checked, such as `fsync`. */
  readonly check: string;
  /** The kind of the risks that this finding reports. */
  readonly kind?: string;
  /** The harm of the risks that this finding reports: `effects`, `stalled`, `failures` or `housekeeping`. */
  readonly harm?: string;
  readonly message: string;
  /** What to do. */
  readonly remedy: string;
}
