/** Starts the worker with the application, before the first request. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { getBaton, stopOnSignals } = await import("./baton/get-baton");
    await getBaton();
    if (process.env.NEXT_MANUAL_SIG_HANDLE) stopOnSignals();
  }
}
