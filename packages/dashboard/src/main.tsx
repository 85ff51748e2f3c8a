/** The dashboard: a client of the public REST API, like any other. */
import { QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { followServer } from "./live/follow.ts";
import { readUnlessHeld } from "./live/held.ts";
import { ignoreDoublePresses } from "./parts/double-press.ts";
import { applyLook } from "./preferences.ts";
import { router } from "./router.tsx";
import { SignedIn } from "./shell/signed-in.tsx";

applyLook();
ignoreDoublePresses();

const queryClient = new QueryClient({
  defaultOptions: {
    // Lists are asked again anyway; what was there before stays on the screen meanwhile.
    queries: { retry: false, networkMode: "always", staleTime: 500, persister: readUnlessHeld },
  },
});

followServer(queryClient);

// Its address is relative to the first page; a browser would look for it again below each other one.
const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]");
icon?.setAttribute("href", icon.href);

const app = document.getElementById("app");
if (app === null) throw new Error("index.html has no #app");
createRoot(app).render(
  <StrictMode>
    <QueryClientProvider client={queryClient}>
      <SignedIn>
        <RouterProvider router={router} />
      </SignedIn>
    </QueryClientProvider>
  </StrictMode>,
);
