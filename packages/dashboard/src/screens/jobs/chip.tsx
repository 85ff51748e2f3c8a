import type { ComponentProps } from "react";

import styles from "./jobs.module.css";

/** A toggle button of a filter. */
export function Chip({ isOn, ...others }: ComponentProps<"button"> & { readonly isOn: boolean }) {
  return <button type="button" className={styles.chip} aria-pressed={isOn} {...others} />;
}
