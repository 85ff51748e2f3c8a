/** Conditional changes, as in RFC 9110 §13: a caller replaces only what it has seen, or nothing. */
import { AppError } from "./errors.ts";
import { hashText } from "./hash-text.ts";

export interface Precondition {
  /** The resource must exist, with one of these tags. */
  readonly ifMatch?: "*" | readonly string[] | undefined;
  /** The resource must not exist, or have none of these tags. */
  readonly ifNoneMatch?: "*" | readonly string[] | undefined;
}

/**
 * Call it while the resource is locked.
 *
 * @param what such as `Schedule "nightly"`
 * @param tag of the stored resource; undefined when there is none
 * @throws AppError precondition_failed
 */
export function requirePrecondition(
  { ifMatch, ifNoneMatch }: Precondition,
  what: string,
  tag: string | undefined,
): void {
  const isAmong = (tags: Precondition["ifMatch"]): boolean =>
    tag !== undefined && (tags === "*" || tags?.includes(tag) === true);
  if (ifMatch !== undefined && !isAmong(ifMatch)) {
    const change = tag === undefined ? "deleted" : "changed";
    const message = `${what} was ${change} after you read it. Nothing was saved: reload it, and repeat your edit.`;
    throw new AppError("precondition_failed", message);
  }
  if (isAmong(ifNoneMatch)) {
    const message = `${what} already exists. Nothing was saved: choose another name, or edit the existing one.`;
    throw new AppError("precondition_failed", message);
  }
}

/** The tag of a resource that has no version and no time of its latest change. */
export function contentTag(view: object): string {
  return hashText(JSON.stringify(view));
}
