import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { podStatus } from "./pod-status.ts";

const container = { image: "", imageID: "", ready: false, restartCount: 0 };
const exited = { ...container, name: "main", state: { terminated: { exitCode: 0 } } };
const sidecar = { ...container, name: "proxy", state: { running: {} } };

describe("exit code 0 in a pod", () => {
  it("is no success before the pod has ended, which may show an eviction", () => {
    const status = { phase: "Running", containerStatuses: [exited] };

    assert.equal(podStatus({ status }, "image").kind, "running");
  });

  it("is a success while a sidecar keeps the pod running", () => {
    const status = { phase: "Running", containerStatuses: [sidecar, exited] };

    assert.equal(podStatus({ status }, "image").kind, "exited");
  });

  it("is no success if the pod was deleted", () => {
    const metadata = { deletionTimestamp: new Date(0) };
    const status = { phase: "Succeeded", containerStatuses: [exited] };

    assert.throws(() => podStatus({ metadata, status }, "image"), { name: "container_lost" });
  });
});
