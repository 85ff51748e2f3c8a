/** A secret without its value, which never leaves the server but to workers. */
export interface SecretView {
  readonly name: string;
  /** Only jobs of these tasks get the value. Empty: all tasks, and channels. */
  readonly tasks: readonly string[];
  /** Only when the value is set: why it is risky. */
  readonly warning?: string | undefined;
  readonly updatedAt: Date;
  readonly updatedBy: string;
}
