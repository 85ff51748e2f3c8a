/** The mechanisms of other systems, as far as this one has what they need. */
import { PLATFORM, platformOf, type Platform } from "@baton/sdk/internal";

/** Access lists need Windows itself. */
export const WINDOWS: Platform = {
  ...platformOf("win32", "x64"),
  hasFileModes: PLATFORM.hasFileModes,
};

export const PLATFORMS = Object.entries({
  Windows: WINDOWS,
  ...(PLATFORM.hasUnixSockets && { macOS: platformOf("darwin", "arm64") }),
});

/** Options of a test that needs file modes, symbolic links or a POSIX shell. */
export const POSIX = { skip: !PLATFORM.hasFileModes && "needs Linux or macOS" };
