/** Predicts what a manifest would change once the other workers of its application have left. It only reads the results of elections. */
import { elect, type Election } from "./elect.ts";
import { isNamed, SECTIONS, type ElectionInput, type Manifest } from "./manifest.ts";

/** @param stays whether another manifest keeps its workers */
export function electionsWon(
  rollout: ElectionInput,
  own: Manifest,
  stays: (other: Manifest) => boolean = () => false,
): readonly Election[] {
  const others = rollout.manifests
    .filter(({ id }) => id !== own.id)
    .map((one): Manifest => (stays(one) ? one : { ...one, presence: "gone" }));
  const manifests: readonly Manifest[] = [...others, { ...own, presence: "open" }];
  return SECTIONS.flatMap((part) => elect({ ...rollout, manifests }, part)).filter(
    ({ manifest }) => manifest.id === own.id,
  );
}

/** Only two named sources can differ: a manifest without a source may belong to any application. */
export function isOtherApplication(own: Manifest, other: Pick<Manifest, "source">): boolean {
  return isNamed(own) && isNamed(other) && own.source !== other.source;
}
