import type { ButtonHTMLAttributes, ReactElement, ReactNode } from "react";
import { type Permission, useLacks } from "../api/identity.ts";
import styles from "./button.module.css";

interface ButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  readonly look?: "plain" | "main" | "danger" | "quiet";
  /** Without it the button is disabled, and says why. */
  readonly needs?: Permission | undefined;
}

export function buttonClass(look: ButtonProps["look"] = "plain"): string {
  return `${styles.button} ${styles[look]}`;
}

export function Button({ look, needs, className = "", ...attributes }: ButtonProps) {
  const lacks = useLacks(needs);
  return (
    <button
      type="button"
      className={`${buttonClass(look)} ${className}`}
      {...attributes}
      {...(lacks && { disabled: true, title: `You need the permission ${needs}` })}
    />
  );
}

interface GuardedProps {
  readonly needs: Permission;
  /** A link that looks like a button. */
  readonly children: ReactElement<{ readonly children?: ReactNode }>;
}

/** Without the permission, a disabled button takes the place of the link. */
export function Guarded({ needs, children }: GuardedProps) {
  return useLacks(needs) ? <Button needs={needs}>{children.props.children}</Button> : children;
}
