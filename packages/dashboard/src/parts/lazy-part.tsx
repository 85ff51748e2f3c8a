import { type ComponentType, lazy, Suspense } from "react";

/** A part of a page with a script of its own. The rest must stay if that cannot be loaded, as after an upgrade of the server. */
export function lazyPart<Props extends object>(
  what: string,
  load: () => Promise<ComponentType<Props>>,
) {
  const Missing = () => <p>Reload the page to see {what}.</p>;
  const Part = lazy<ComponentType<Props>>(async () => ({
    default: await load().catch(() => Missing),
  }));
  return (props: Props) => (
    <Suspense>
      <Part {...props} />
    </Suspense>
  );
}
