/** One page of a list; `nextCursor` is absent on the last page. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly nextCursor?: string | undefined;
  /** The search was cut short: older jobs were not looked at yet. The next page goes on from there. */
  readonly searchedBackTo?: Date | undefined;
}
