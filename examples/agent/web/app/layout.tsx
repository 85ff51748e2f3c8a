import type { Metadata } from "next";
import type { ReactNode } from "react";

// oxlint-disable-next-line import/no-unassigned-import -- Next.js bundles styles from imports.
import "./style.css";

export const metadata: Metadata = { title: "Shop assistant", icons: "data:," };

export default function Layout({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <html lang="en">
      <body>{children}</body>
    </html>
  );
}
