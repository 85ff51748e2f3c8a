/** What fields tell the form around them. */
import { createContext, use, useId, useLayoutEffect } from "react";

export interface FormLink {
  readonly edit: () => void;
  readonly setObstacle: (id: string, reason: string | undefined) => void;
}

export const FormContext = createContext<FormLink>({ edit: () => {}, setObstacle: () => {} });

/** Disables the form's button, and shows the reason beside it. @param reason absent: there is no obstacle */
export function useObstacle(reason: string | undefined): void {
  const id = useId();
  const { setObstacle } = use(FormContext);
  useLayoutEffect(() => {
    if (reason === undefined) return undefined;
    setObstacle(id, reason);
    return () => setObstacle(id, undefined);
  }, [id, reason, setObstacle]);
}

/** Marks the form as edited. Only a control that sends no `change` event needs it. */
export function useEdit(): () => void {
  return use(FormContext).edit;
}
